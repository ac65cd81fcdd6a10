package member

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/internal/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/pair"
	"github.com/vipd/vipd/internal/report/event"
	"github.com/vipd/vipd/internal/wait"
)

// The methods in this file run on the leader, which removes members.

// noticeTimeout limits the RPC that notifies a removed member.
const noticeTimeout = time.Second

// leave removes a member at its own request. It also succeeds if the host is no
// longer a member.
func (r *Roster) leave(ctx context.Context, id string) error {
	if _, _, ok := r.group.Find(id); !ok {
		return r.replicator.Barrier(ctx)
	}
	settling, cancel := context.WithTimeout(ctx, 2*r.group.Detect()) // it has just handed its groups over
	defer cancel()
	r.group.Changed.Until(settling, func() bool { return r.ledBy(raft.ServerID(id)) == nil })
	return r.remove(ctx, id)
}

// ledBy returns a group that the member leads, if it is reachable, or nil.
// Abandoned groups do not count, since nobody could take them over.
func (r *Roster) ledBy(id raft.ServerID) *group.Group {
	for _, g := range r.groups.All() {
		if g.Leader() == id && r.group.Reachable(id) && !r.group.Machine.State().Abandoned(g.Info.Name) {
			return g
		}
	}
	return nil
}

// remove removes a member, given by name or ID. It refuses to remove the
// leader, which must hand over first, and fails if the remaining reachable
// voters would not form a quorum.
func (r *Roster) remove(ctx context.Context, who string) error {
	r.awaitContact(ctx, who)
	return r.Change(ctx, func() error {
		s, m, err := r.Removable(who)
		if err != nil {
			return err
		}
		if err := r.removeServer(ctx, s); err != nil {
			return fmt.Errorf("remove %s: %w", m.Name, err)
		}
		event.MemberRemoved.Info(r.group.Log, zap.String("member", m.Name), zap.String("address", string(s.Address)))
		return nil
	})
}

// awaitContact gives a new leader time to hear from the members that would
// remain without who. It blocks for at most T or one second, whichever is
// shorter.
func (r *Roster) awaitContact(ctx context.Context, who string) {
	ctx, cancel := context.WithTimeout(ctx, min(r.group.Detect(), group.BriefTimeout))
	defer cancel()
	for s, _, ok := r.group.Find(who); ok && r.group.Leading(); {
		if rest := r.group.QuorumWithout(s.ID); rest.Reachable >= rest.Needed || !wait.Sleep(ctx, 10*time.Millisecond) {
			return
		}
	}
}

// Removable returns the member with a name or id, or an error that says why that member can't be
// removed now.
func (r *Roster) Removable(who string) (raft.Server, cluster.Member, error) {
	s, m, ok := r.group.Find(who)
	if !ok {
		return s, m, cluster.UnknownMember(who)
	}
	if pair.IsVoter(s.ID) {
		return s, m, hint.New("a pair has no witness", "`vipd pair off` ends the pair")
	}
	if lease.IsStored(s.ID) {
		return s, m, hint.New(m.Name+" is an object in a store", "run `vipd witness remove`")
	}
	if s.ID == r.group.Self {
		return s, m, hint.New(m.Name+" holds the VIPs now", "run `vipd transfer` first, or `vipd leave` on it")
	}
	if g := r.ledBy(s.ID); g != nil && !g.IsWitness(s.ID) { // a witness only leads where nobody can hold, and steps down, see [Sync.syncMembers]
		return s, m, hint.New(m.Name+" leads group "+g.Info.Name+" now", "run `vipd transfer -g "+g.Info.Name+"` first, or `vipd leave` on it")
	}
	return s, m, r.membership.checkQuorumWithout(s.ID, m.Name)
}

// checkQuorumWithout returns an error if removing a member would leave too few reachable voters.
func (r *Membership) checkQuorumWithout(id raft.ServerID, name string) error {
	alone := r.group.Reachable(id) && r.redundantWitness(id) != "" // the remaining host is a quorum on its own, see [Membership.drop]
	if rest := r.group.QuorumWithout(id); rest.Reachable < rest.Needed && !alone {
		return hint.New(fmt.Sprintf("without %s only %d of the remaining members can be reached, and %d are needed", name, rest.Reachable, rest.Needed),
			"bring back the members that are down, or remove those first")
	}
	return nil
}

// removeServer removes s from the Raft configuration and the replicated state,
// and then tries to notify it.
func (r *Roster) removeServer(ctx context.Context, s raft.Server) error {
	if err := r.dropFromGroups(ctx, s.ID); err != nil {
		return err
	}
	if err := r.membership.drop(ctx, s.ID); err != nil {
		return err
	}
	if err := r.replicator.Commit(ctx, cluster.Command{Forget: string(s.ID)}); err != nil {
		return err
	}
	if err := r.membership.demote(ctx, ""); err != nil { // KeepPromoting tries again
		r.group.Log.Debug("the witness still has a vote beside a single host", zap.Error(err))
	}
	ctx, cancel := context.WithTimeout(ctx, noticeTimeout)
	defer cancel()
	if err := RemovedCall.Call(ctx, r.peers, string(s.Address), s.ID); err != nil {
		r.group.Log.Info("the removed member could not be told", zap.String("address", string(s.Address)), zap.Error(err))
	}
	return nil
}

// drop removes a member from the Raft configuration. If that would leave an
// object-store witness with a single host, the step needs the witness's vote.
// If the store is unreachable, the witness is demoted first, which the
// departing host must acknowledge.
func (r *Membership) drop(ctx context.Context, id raft.ServerID) error {
	if r.redundantWitness(id) != "" && !r.witness.IsReachable() {
		if !r.confirmReachable(ctx, id) {
			return hint.New("neither that host nor the store of the witness answers", "bring one of them back first")
		}
		if err := r.demote(ctx, id); err != nil {
			return fmt.Errorf("take the vote from the witness: %w", err)
		}
	}
	return r.step(ctx, func() raft.IndexFuture { return r.group.Raft.RemoveServer(id, 0, group.CommitTimeout) })
}

// confirmReachable reports whether a member acknowledges a request sent from now on. It
// blocks for at most T.
func (r *Membership) confirmReachable(ctx context.Context, id raft.ServerID) bool {
	began := r.group.Now()
	for r.group.Protocol.LastAcked(id) < began {
		if r.group.Now().Sub(began) > r.group.Detect() || !wait.Sleep(ctx, r.group.Detect()/50) {
			return false
		}
	}
	return true
}

// FinishRemovals records the removal of members that an earlier leader only
// removed from the Raft configuration. A removal that had not got that far is
// cancelled.
func (r *Membership) finishRemovals(ctx context.Context) error {
	gone := func() []cluster.Member {
		return slices.DeleteFunc(slices.Clone(r.group.Machine.State().Members), func(m cluster.Member) bool { return r.group.InConfiguration(raft.ServerID(m.ID)) })
	}
	if len(gone()) == 0 && r.group.Machine.State().Leaving == "" {
		return nil
	}
	// Outside [Membership.Change], gone may return a member whose removal is
	// still in progress.
	return r.Change(ctx, func() error {
		if err := r.replicator.Barrier(ctx); err != nil {
			return err
		}
		for _, m := range gone() {
			if err := r.replicator.Commit(ctx, cluster.Command{Forget: m.ID}); err != nil {
				return err
			}
		}
		return r.cancelRemoval(ctx)
	})
}
