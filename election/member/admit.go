package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/outdated"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/timing"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// This file adds hosts, on the cluster's leader. A host first becomes a non-voter, which gets the log and does not
// count towards the quorum. The vote comes last, because a voter that lacks the log would raise the quorum without
// helping to reach it.
//
// A host repeats its request after any failure, so each step can be taken again. T is the failure detection timeout.

// Admit adds m as a non-voter. The member becomes a voter once its log has caught up and its vote does no harm, see
// [Membership.promote]. A dead member with the same name is replaced.
func (r *Roster) Admit(ctx context.Context, m cluster.Member) (JoinResponse, error) {
	if err := m.Check(); err != nil {
		return JoinResponse{}, err
	}
	if m.ID != rpc.CallerOf(ctx).ID {
		return JoinResponse{}, errors.New("a host joins for itself")
	}
	own, _ := r.group.Machine.State().Member(string(r.group.Self))
	if m.Version != own.Version && outdated.Is(ctx, r.peers, m.Address) {
		return JoinResponse{}, hint.New(diag.MemberTooOld(m.Name).Text, "install the members' version there, restart vipd with systemctl, and join again")
	}
	var answer JoinResponse
	err := r.Change(ctx, func() error {
		if err := timing.CheckDetectCurrent(r.group, m); err != nil {
			return err
		}
		// The refusals above come first, so that a host that cannot join displaces nobody. The old member must be gone
		// before the addition, since Raft allows each address only once.
		if err := r.Replace(ctx, m); err != nil {
			return err
		}
		id := raft.ServerID(m.ID)
		address := raft.ServerAddress(m.Address)
		// A repeated request may find a promotion that is in the log and not committed yet.
		if r.group.IsVoter(id) {
			return r.replicator.Barrier(ctx)
		}
		waited := r.group.InConfiguration(id)
		if !waited { // check again: an entry whose commit has timed out may still take effect
			if err := cmp.Or(r.replicator.Barrier(ctx), timing.CheckDetectCurrent(r.group, m)); err != nil {
				return err
			}
		}
		// The new member's silence counts from now, and not from the start of this leader's term.
		r.group.Admitted.Store(id, r.group.Now())
		if err := r.membership.step(ctx, func() raft.IndexFuture { return r.group.Raft.AddNonvoter(id, address, 0, group.CommitTimeout) }); err != nil {
			return fmt.Errorf("add %s: %w", m.Name, err)
		}
		// The record follows the configuration. [Membership.finishRemovals] takes a record without a member for an
		// unfinished removal.
		if err := r.replicator.Commit(ctx, cluster.Command{Member: &m}); err != nil {
			return err
		}
		if err := r.awaitCaughtUp(ctx, id); err != nil {
			return r.promotionError(m, err)
		}
		// A third host gets no vote beside the casting vote of a pair. The pair ends only now that the new host has the
		// log, so that a host which the leader cannot reach leaves the pair intact.
		if err := r.endOutgrownPair(ctx); err != nil {
			return err
		}
		if err := r.membership.promote(ctx); err != nil {
			return err
		}
		r.awaitGroups(ctx, 2*time.Second) // their leaders poll once a second
		answer.Waiting = !r.group.IsVoter(id)
		if answer.Waiting && waited {
			return nil
		}
		events.MemberJoined.Info(r.group.Log, zap.String("member", m.Name), zap.String("address", m.Address), zap.Bool("waits_for_its_vote", answer.Waiting))
		return nil
	})
	return answer, err
}

// promotionError explains why a host that has joined has not become a voter.
func (r *Roster) promotionError(m cluster.Member, err error) error {
	switch {
	case errors.Is(err, cluster.ErrNoLeader):
		return err
	case !r.group.Reachable(raft.ServerID(m.ID)):
		return hint.New(fmt.Sprintf("the leader, %s, can't reach %s at %s", r.group.Name, m.Name, m.Address),
			"let all members connect to the port of vipd on this host (TCP); then it gets its vote by itself")
	}
	return hint.New(fmt.Sprintf("%s has not caught up with the others yet", m.Name), "it goes on, and gets its vote by itself: see `vipd status`")
}

// Replace removes the members that m supersedes: those with its name or address but another ID, as left behind by a
// wiped disk. The call fails if such a member is alive, so that a host cannot displace another by claiming its name or
// address.
func (r *Roster) Replace(ctx context.Context, m cluster.Member) error {
	for _, s := range r.group.View.Configuration().Servers {
		old, known := r.group.Machine.State().Member(string(s.ID))
		sameAddress := string(s.Address) == m.Address
		named := known && strings.EqualFold(old.Name, m.Name)
		switch {
		case string(s.ID) == m.ID || (!sameAddress && !named):
			continue
		case sameAddress && s.ID == r.group.Self:
			return hint.New(fmt.Sprintf("the address %s is that of %s, which leads", m.Address, r.group.Name), "set another node.address on this host")
		case sameAddress && r.isAlive(ctx, s.ID):
			return hint.New(fmt.Sprintf("the address %s is that of %s, which is alive", m.Address, old.Name), "set another node.address on this host")
		case !sameAddress && (r.group.Reachable(s.ID) || lease.IsStored(s.ID)):
			return hint.New(fmt.Sprintf("the name %s is taken by a running member at %s", old.Name, old.Address), "set another node.name on this host, and restart vipd")
		}
		r.group.Log.Info("member is replaced", zap.String("member", m.Name), zap.String("old_id", string(s.ID)), zap.String("new_id", m.ID))
		if err := r.removeServer(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// isAlive reports whether a member is still reachable after T, and blocks for
// that long. A host with a wiped disk may return so quickly that its old
// identity still counts as reachable.
func (r *Roster) isAlive(ctx context.Context, id raft.ServerID) bool {
	return r.group.Reachable(id) && wait.Sleep(ctx, r.group.Detect()) && r.group.Reachable(id)
}

// awaitCaughtUp waits until a member is reachable and has all currently
// committed entries.
func (r *Roster) awaitCaughtUp(ctx context.Context, id raft.ServerID) error {
	target := r.group.Raft.CommitIndex()
	return r.membership.await(ctx, func() bool { return r.group.Guard.Matched(id) >= target && r.group.Reachable(id) })
}
