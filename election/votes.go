package election

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/coalesce"
	"github.com/vipd/vipd/election/lease"
)

// The methods in this file run on the leader, which gives members their votes.

// promote gives votes to the members that have caught up, or do so within T. A second host gets no
// vote before there is a third host, or a witness in a store, unless the operator wants a pair. A
// witness in a store has a vote only beside two hosts that have one: beside a single host it would
// only be one more thing that can fail (Rule "identity").
func (r *membership) promote(ctx context.Context) error {
	caughtUp := r.raft.CommitIndex()
	settling, cancel := context.WithTimeout(ctx, r.detect())
	_ = r.awaitKnown(settling) // a member whose disk is full never catches up, and holds up nobody
	cancel()
	for _, id := range r.role.mayVote(r.waiting(caughtUp)) {
		_, m, member := r.find(string(id))
		if !member || lease.IsStored(id) && r.hostsWithout("") < 2 {
			continue
		}
		if err := r.rest(ctx); err != nil {
			return err
		}
		if !r.electable(id) {
			// The member was lost meanwhile: if it had a vote, the others might not be a majority.
			continue
		}
		if err := r.step(ctx, func() raft.IndexFuture { return r.raft.AddVoter(id, raft.ServerAddress(m.Address), 0, commitTimeout) }); err != nil {
			return fmt.Errorf("give %s its vote: %w", m.Name, err)
		}
		if err := r.awaitKnown(ctx); err != nil {
			return fmt.Errorf("tell all members of %s: %w", m.Name, err)
		}
	}
	return nil
}

// hostsWithout returns how many hosts have a vote, not counting gone.
func (r *membership) hostsWithout(gone raft.ServerID) int {
	return len(slices.DeleteFunc(r.view.Voters(), func(id raft.ServerID) bool { return id == gone || lease.IsStored(id) }))
}

// lonely returns the witness in a store that has a vote and, without gone, would have it beside a single
// host; empty if there is none.
func (r *membership) lonely(gone raft.ServerID) raft.ServerID {
	voters := r.view.Voters()
	i := slices.IndexFunc(voters, lease.IsStored)
	if i < 0 || r.hostsWithout(gone) > 1 {
		return ""
	}
	return voters[i]
}

// demote takes the vote from a witness that is left with a single host, or will be left so when gone has
// gone.
func (r *membership) demote(ctx context.Context, gone raft.ServerID) error {
	id := r.lonely(gone)
	if id == "" {
		return nil
	}
	return r.step(ctx, func() raft.IndexFuture { return r.raft.DemoteVoter(id, 0, commitTimeout) })
}

// electable reports whether id is in contact, and whether a majority of the voters would be in
// contact if id were a voter.
func (r *membership) electable(id raft.ServerID) bool {
	voters := append(r.view.Voters(), id)
	in := slices.DeleteFunc(slices.Clone(voters), func(id raft.ServerID) bool { return !r.reachable(id) })
	return r.reachable(id) && len(in) > len(voters)/2
}

// waiting returns the members in contact without a vote that have the log up to an entry.
func (r *membership) waiting(index uint64) []raft.ServerID {
	var ids []raft.ServerID
	for _, s := range r.view.Configuration().Servers {
		if s.Suffrage == raft.Nonvoter && r.reachable(s.ID) && r.guard.Matched(s.ID) >= index {
			ids = append(ids, s.ID)
		}
	}
	slices.SortStableFunc(ids, func(a, b raft.ServerID) int { // the hosts first
		return strings.Index(string(a), lease.StoredPrefix) - strings.Index(string(b), lease.StoredPrefix)
	})
	return ids
}

// keepPromoting gives the votes that had to wait, while this host leads. It runs on every member.
func (r *roster) keepPromoting(ctx context.Context) {
	for pause(ctx, coalesce.Wait(time.Second)) {
		if !r.leading() || len(r.waiting(0)) == 0 && r.lonely("") == "" {
			continue
		}
		if err := r.change(ctx, func() error { return errors.Join(r.demote(ctx, ""), r.promote(ctx)) }); err != nil {
			r.log.Debug("a vote can't be given yet", zap.Error(err))
		}
	}
}

// awaitKnown waits until every member in contact has every entry that is committed now. Raft
// refuses its vote to a candidate that raft does not know as a voter yet. If the leader were lost
// before all members know of a new voter, the new voter and a member that does not know of that
// voter could not elect.
func (r *membership) awaitKnown(ctx context.Context) error {
	target := r.raft.CommitIndex()
	return r.await(ctx, func() bool {
		return !slices.ContainsFunc(r.view.Configuration().Servers, func(s raft.Server) bool {
			return s.ID != r.self && r.reachable(s.ID) && r.guard.Matched(s.ID) < target
		})
	})
}
