package member

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// This file removes members, on the cluster's leader. A member is in three places, and leaves them in this order: the
// named groups, the cluster's Raft configuration, and the cluster's replicated state. A leader can fail between two of
// those steps, and the next leader then completes or cancels the removal.
//
// T is the failure detection timeout.

// noticeTimeout limits the RPC that notifies a removed member.
const noticeTimeout = time.Second

// leave removes a member at that member's own request. The call also succeeds if the host is no longer a member.
func (r *Roster) leave(ctx context.Context, id string) error {
	// Raft drops a member from the configuration before that change is committed. The barrier keeps the host from being
	// told of a removal that the next leader could undo.
	if _, _, ok := r.group.Find(id); !ok {
		return r.replicator.Barrier(ctx)
	}
	// The host has just handed its groups over, and this leader may not know the successors yet. remove refuses a
	// member that still leads a group.
	settling, cancel := context.WithTimeout(ctx, 2*r.group.Detect())
	defer cancel()
	r.group.Changed.Until(settling, func() bool { return r.ledBy(raft.ServerID(id)) == nil })
	return r.remove(ctx, id)
}

// ledBy returns a group that a reachable member leads, or nil. A group is abandoned if no member configures it or
// claims a VIP for it. Such a group does not count, since nobody could take it over.
func (r *Roster) ledBy(id raft.ServerID) *group.Group {
	for _, g := range r.groups.All() {
		if g.Leader() == id && r.group.Reachable(id) && !r.group.Machine.State().Abandoned(g.Info.Name) {
			return g
		}
	}
	return nil
}

// remove removes a member, given by name or ID. The leader cannot be removed, and must hand over first. The call also
// fails if the remaining reachable voters would not form a quorum, or cannot write.
func (r *Roster) remove(ctx context.Context, who string) error {
	// The quorum check below counts the members that have answered, and a new leader has no answers yet.
	r.awaitContact(ctx, who)
	return r.Change(ctx, func() error {
		s, m, err := r.Removable(who)
		if err != nil {
			return err
		}
		if err := r.removeServer(ctx, s); err != nil {
			return fmt.Errorf("remove %s: %w", m.Name, err)
		}
		events.MemberRemoved.Info(r.group.Log, zap.String("member", m.Name), zap.String("address", string(s.Address)))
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

// Removable returns the member with a name or id, or an error that says why the member cannot be removed now.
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

// removeServer removes s from the Raft configuration and the replicated state, and then tries to notify s. The caller
// must be in [Membership.Change].
func (r *Roster) removeServer(ctx context.Context, s raft.Server) error {
	// The named groups come first. Their changes may need the member's acknowledgement, and the hosts refuse the
	// connections of a member that the cluster has removed.
	if err := r.dropFromGroups(ctx, s.ID); err != nil {
		return err
	}
	// The configuration comes before the record. If this leader fails in between, a record without a member is what
	// tells the next leader to complete the removal, see [Membership.finishRemovals].
	if err := r.membership.drop(ctx, s.ID); err != nil {
		return err
	}
	// This entry puts the ID on the list of removed members, and ends the mark that has made the groups drop the
	// member.
	if err := r.replicator.Commit(ctx, cluster.Command{Forget: string(s.ID)}); err != nil {
		return err
	}
	// The removal may have left the witness beside a single host. The removal is complete, so a failure here is no
	// error of the command, and [Roster.KeepPromoting] tries again.
	if err := r.membership.demote(ctx, ""); err != nil {
		r.group.Log.Debug("the witness still has a vote beside a single host", zap.Error(err))
	}
	// The notice comes last, so that no member is told of a removal that could still be cancelled. A member that is
	// down learns of the removal when the hosts refuse its connections.
	ctx, cancel := context.WithTimeout(ctx, noticeTimeout)
	defer cancel()
	if err := RemovedCall.Call(ctx, r.peers, string(s.Address), s.ID); err != nil {
		r.group.Log.Info("the removed member could not be told", zap.String("address", string(s.Address)), zap.Error(err))
	}
	return nil
}

// drop removes a member from the Raft configuration. If the removal would leave an object-store witness with a single
// host, the step needs the witness's vote. If the store is unreachable, the witness is demoted first, which the
// departing host must acknowledge.
func (r *Membership) drop(ctx context.Context, id raft.ServerID) error {
	if r.redundantWitness(id) != "" && !r.witness.IsReachable() {
		// Raft uses a configuration as soon as it is in the log. Without the departing host's answer, the demotion
		// could be neither committed nor undone.
		if !r.confirmReachable(ctx, id) {
			return hint.New("neither that host nor the store of the witness answers", "bring one of them back first")
		}
		if err := r.demote(ctx, id); err != nil {
			return fmt.Errorf("take the vote from the witness: %w", err)
		}
	}
	return r.removeFromConfiguration(ctx, id)
}

// removeFromConfiguration is the step that removes a member.
func (r *Membership) removeFromConfiguration(ctx context.Context, id raft.ServerID) error {
	return r.changeVoters(ctx, r.votersWithout(id), func() raft.IndexFuture { return r.group.Raft.RemoveServer(id, 0, group.CommitTimeout) })
}

// confirmReachable reports whether a member acknowledges a request sent from now on. The wait takes at most T.
func (r *Membership) confirmReachable(ctx context.Context, id raft.ServerID) bool {
	began := r.group.Now()
	for r.group.Protocol.LastAcked(id) < began {
		if r.group.Now().Sub(began) > r.group.Detect() || !wait.Sleep(ctx, r.group.Detect()/50) {
			return false
		}
	}
	return true
}

// finishRemovals deletes the records of the members that an earlier leader has removed only from the Raft
// configuration. A removal that has not reached the configuration is cancelled.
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
		// The barrier commits the configuration, so that no record is deleted for a member that could still return.
		if err := r.replicator.Barrier(ctx); err != nil {
			return err
		}
		for _, m := range gone() {
			if err := r.replicator.Commit(ctx, cluster.Command{Forget: m.ID}); err != nil {
				return err
			}
		}
		// Deleting a record also clears the mark of the leaving member. A mark that is still set belongs to a removal
		// that has not reached the configuration.
		return r.cancelRemoval(ctx)
	})
}
