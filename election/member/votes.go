package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/wait"
)

// This file gives and takes votes, on the leader of a group. A new member starts as a non-voter, which gets the log but
// does not count towards the quorum. A promotion raises the quorum at once, so the member must have caught up and be
// reachable, or the leader would lose its own lease. A witness in an object store is demoted again when only one host
// is left.
//
// T is the failure detection timeout. Each promotion or demotion is one [Membership.changeVoters].

// promote makes voters of the members that have caught up or do so within T. A second host stays a non-voter until
// there is a third host or an object-store witness, unless the operator allows a pair. An object-store witness only
// votes alongside two voting hosts; with a single host, the witness would just be another point of failure (Rule
// "identity").
func (r *Membership) promote(ctx context.Context) error {
	// The target is fixed before the wait, or an entry that is committed meanwhile could leave no member caught up.
	caughtUp := r.group.Raft.CommitIndex()
	r.awaitStragglers(ctx)
	for _, id := range r.group.Role.MayVote(r.waiting(caughtUp)) {
		_, m, member := r.group.Find(string(id))
		if !member || (lease.IsStored(id) && r.hostsWithout("") < 2) {
			continue
		}
		// changeVoters would wait too, but the check below must come after the wait.
		if err := r.awaitStepInterval(ctx); err != nil {
			return err
		}
		if !r.electable(id) {
			// The member has become unreachable, and promoting it could cost the
			// quorum.
			continue
		}
		if err := r.changeVoters(ctx, append(r.group.View.Voters(), id), func() raft.IndexFuture {
			return r.group.Raft.AddVoter(id, raft.ServerAddress(m.Address), 0, group.CommitTimeout)
		}); err != nil {
			return fmt.Errorf("give %s its vote: %w", m.Name, err)
		}
		r.awaitStragglers(ctx) // so that the members show the new voter when the command returns
	}
	return nil
}

// hostsWithout returns the number of voting hosts, not counting gone.
func (r *Membership) hostsWithout(gone raft.ServerID) int {
	return len(slices.DeleteFunc(r.group.View.Voters(), func(id raft.ServerID) bool { return id == gone || lease.IsStored(id) }))
}

// redundantWitness returns the voting object-store witness that would be left with a single voting host without gone,
// or "" if there is no such witness.
func (r *Membership) redundantWitness(gone raft.ServerID) raft.ServerID {
	voters := r.group.View.Voters()
	i := slices.IndexFunc(voters, lease.IsStored)
	if i < 0 || r.hostsWithout(gone) > 1 {
		return ""
	}
	return voters[i]
}

// demote demotes a witness that is left with a single host, or will be once
// gone is removed.
func (r *Membership) demote(ctx context.Context, gone raft.ServerID) error {
	id := r.redundantWitness(gone)
	if id == "" {
		return nil
	}
	return r.changeVoters(ctx, r.votersWithout(id), func() raft.IndexFuture { return r.group.Raft.DemoteVoter(id, 0, group.CommitTimeout) })
}

// electable reports whether id is reachable, and a quorum would be reachable if
// it were a voter.
func (r *Membership) electable(id raft.ServerID) bool {
	voters := append(r.group.View.Voters(), id)
	in := slices.DeleteFunc(slices.Clone(voters), func(id raft.ServerID) bool { return !r.group.Reachable(id) })
	return r.group.Reachable(id) && len(in) > len(voters)/2
}

// waiting returns the reachable non-voters whose logs have reached index. Hosts come first, because a witness in a
// store gets its vote only after the second host.
func (r *Membership) waiting(index uint64) []raft.ServerID {
	var ids []raft.ServerID
	for _, s := range r.group.View.Configuration().Servers {
		if s.Suffrage == raft.Nonvoter && r.group.Reachable(s.ID) && r.group.Guard.Matched(s.ID) >= index {
			ids = append(ids, s.ID)
		}
	}
	slices.SortStableFunc(ids, func(a, b raft.ServerID) int { // the hosts first
		return strings.Index(string(a), lease.StoredPrefix) - strings.Index(string(b), lease.StoredPrefix)
	})
	return ids
}

// KeepPromoting retries pending promotions while this host is the leader. It
// runs on every member.
func (r *Roster) KeepPromoting(ctx context.Context) {
	for wait.Poll(ctx, r.group.Changed.Next, r.group.Leading) {
		if !r.group.Leading() || (len(r.membership.waiting(0)) == 0 && r.membership.redundantWitness("") == "") {
			continue
		}
		if err := r.Change(ctx, func() error {
			// The pair ends before the promotion, since a third host gets no vote beside a casting vote.
			return errors.Join(r.membership.demote(ctx, ""), r.endOutgrownPair(ctx), r.membership.promote(ctx))
		}); err != nil {
			r.group.Log.Debug("a vote can't be given yet", zap.Error(err))
		}
	}
}

// awaitStragglers is [Membership.awaitReplicated] for at most T. A member that cannot write never catches up, and must
// not block the others. It can still elect a voter that it has missed (Rule "votes").
func (r *Membership) awaitStragglers(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, r.group.Detect())
	defer cancel()
	_ = r.awaitReplicated(ctx)
}

// awaitReplicated waits until every reachable member has all currently committed entries.
func (r *Membership) awaitReplicated(ctx context.Context) error {
	target := r.group.Raft.CommitIndex()
	return r.await(ctx, func() bool {
		return !slices.ContainsFunc(r.group.View.Configuration().Servers, func(s raft.Server) bool {
			return s.ID != r.group.Self && r.group.Reachable(s.ID) && r.group.Guard.Matched(s.ID) < target
		})
	})
}
