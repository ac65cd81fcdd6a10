package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/hint"
)

// This file keeps track of the named groups, on the cluster's leader. Each named group has its own log and its own list
// of members, which only that group's leader can change. So the cluster's leader records what it wants in the cluster's
// log, and waits until the groups have followed.
//
// A group that no member configures any more becomes dormant: no host runs the group, and its log stays on the disks. A
// dormant group can follow no change, so it must have the cluster's members before it rests.

// MarkDormantGroups marks the groups that no member configures any more as dormant. Their logs are kept, and resumed if
// the groups are configured again, or while a member catches up.
func (r *Roster) MarkDormantGroups(ctx context.Context) error {
	if r.votesAreChanging() {
		return nil // a dormant group would miss the change
	}
	open := r.groups.All()
	for _, g := range r.group.Machine.State().Groups {
		st := r.group.Machine.State()
		if st.Rests(g.ID) && r.isCatchingUp(ctx, g, false) {
			g.Rested = nil
			if err := r.replicator.Commit(ctx, cluster.Command{Group: &g}); err != nil {
				return fmt.Errorf("wake group %s: %w", g.Name, err)
			}
			continue
		}
		i := slices.IndexFunc(open, func(m *group.Group) bool { return m.Info.ID == g.ID })
		isDue := i >= 0 && st.Abandoned(g.Name) && !st.Rests(g.ID) && st.Leaving == ""
		if !isDue || !r.sameMembers(open[i]) || !r.leaderConfirms(ctx, open[i]) {
			continue
		}
		// This check calls every reachable member, and so comes last.
		if r.isCatchingUp(ctx, g, true) {
			continue
		}
		g = st.AtRest(g)
		if err := r.replicator.Commit(ctx, cluster.Command{Group: &g}); err != nil {
			return fmt.Errorf("mark group %s as dormant: %w", g.Name, err)
		}
		r.group.Log.Info("no member configures this VIP group any more; it is dormant", zap.String("group", g.Name))
	}
	return nil
}

// isCatchingUp reports whether a member in contact has restored or discarded its log of a group, and has not caught up.
// A member catches up only under a leader, and until then cannot help to replace a lost member. Without ask, only
// members that have said so are asked again.
func (r *Roster) isCatchingUp(ctx context.Context, g cluster.GroupInfo, ask bool) bool {
	return slices.ContainsFunc(r.group.View.Configuration().Servers, func(s raft.Server) bool {
		if s.ID != r.group.Self && (lease.IsStored(s.ID) || !r.group.Reachable(s.ID)) {
			return false
		}
		if s.ID != r.group.Self && (ask || r.marks.IsBehind(s.ID, g)) {
			_, _ = r.marks.Exchange(ctx, s) // otherwise its last report counts
		}
		return r.marks.IsBehind(s.ID, g)
	})
}

// leaderConfirms reports whether the leader of a group has settled on the members of the cluster. This host's log
// of the group may be stale.
func (r *Roster) leaderConfirms(ctx context.Context, g *group.Group) bool {
	its, running := r.groupPeers.Load(g)
	if !running || g.Leader() == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, 3*group.BriefTimeout)
	defer cancel()
	servers, err := apiServers.CallLeader(ctx, its.(*rpc.Peers), rpc.None{})
	return err == nil && sameServers(r.group.View.Configuration().Servers, servers)
}

// settledServers returns the configuration of the group once it is committed and all voting hosts have it. An absent
// host could not catch up with a dormant group, and might be unable to wake the group.
//
// The method runs on the group's leader. It waits for a change in progress, and fails while this host knows of a
// removal: the group may carry out a removal that the cluster has already cancelled.
func (r *Membership) settledServers(ctx context.Context, _ rpc.None) (servers []raft.Server, err error) {
	err = r.Change(ctx, func() error {
		if r.group.Host.Cluster.Machine.State().Leaving != "" {
			return errors.New("a member is being removed")
		}
		last := r.group.Raft.LastIndex()
		lags := func(id raft.ServerID) bool { return !lease.IsStored(id) && r.group.Guard.Matched(id) < last }
		if r.group.Raft.CommitIndex() < last || slices.ContainsFunc(r.group.Candidates(), lags) {
			return errors.New("the members of the group do not have its whole log yet")
		}
		servers = r.group.View.Configuration().Servers
		return nil
	})
	return servers, err
}

// votesAreChanging reports whether a member is yet to get its vote, or a witness to lose it. The second of two
// hosts does not count: it waits for a third member, whose arrival wakes the groups.
func (r *Roster) votesAreChanging() bool {
	servers := r.group.View.Configuration().Servers
	return r.membership.redundantWitness("") != "" || (len(servers) > 2 && len(r.group.View.Voters()) < len(servers))
}

// awaitGroups waits until all groups have the cluster's voters. Until then,
// losing a host may cost a group its quorum although the cluster keeps its own.
// It returns the name of a group that still lags after the timeout, or "". The
// timeout is extended by the time that membership changes take.
func (r *Roster) awaitGroups(ctx context.Context, timeout time.Duration) (lagging string) {
	ctx, cancel := context.WithTimeout(ctx, timeout+8*r.group.Detect())
	defer cancel()
	r.group.Changed.Until(ctx, func() bool {
		lagging = r.laggingGroup()
		return lagging == ""
	})
	return lagging
}

// laggingGroup returns the name of an active group that does not have the members of the cluster, or "".
func (r *Roster) laggingGroup() string {
	open := r.groups.All()
	st := r.group.Machine.State()
	for _, g := range st.Groups {
		if !st.Rests(g.ID) && !slices.ContainsFunc(open, func(m *group.Group) bool { return m.Info.ID == g.ID && r.sameMembers(m) && m.IsReplicated() }) {
			return g.Name
		}
	}
	return ""
}

// sameMembers reports whether a group's Raft configuration matches the
// cluster's.
func (r *Roster) sameMembers(group *group.Group) bool {
	return sameServers(r.group.View.Configuration().Servers, group.View.Configuration().Servers)
}

func sameServers(own, its []raft.Server) bool {
	return len(own) == len(its) && !slices.ContainsFunc(own, func(s raft.Server) bool { return !slices.Contains(its, s) })
}

// dropFromGroups removes a member from all groups before the cluster removes that member. Afterwards the member could
// not acknowledge the change, and going from two voters to one needs both.
func (r *Roster) dropFromGroups(ctx context.Context, id raft.ServerID) error {
	if len(r.group.Machine.State().Groups) == 0 {
		return nil
	}
	// These refusals precede the mark, so that no group drops a member that another group cannot drop.
	if err := r.pair.CheckHasVotesOf(id); err != nil {
		return err
	}
	if err := r.membership.checkRemainderWrites(ctx, id); err != nil {
		return err
	}
	// The leader of each group sees this mark in the cluster's state, and drops the member, see [Sync.syncMembers].
	leaving := string(id)
	if err := r.replicator.Commit(ctx, cluster.Command{Leaving: &leaving}); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, group.CommitTimeout+8*r.group.Detect()) // the member may have to step down first
	defer cancel()
	late := ""
	dropped := r.group.Changed.Until(ctx, func() bool {
		late = r.groupOf(id)
		return late == "" || !r.group.Leading()
	})
	if dropped && late != "" { // this host may lead again by the next step
		return cluster.ErrNoLeader
	}
	// Some groups may have dropped the member, which stays in the cluster. The cancellation makes those groups add it
	// again, and must be written although ctx has ended.
	if !dropped {
		err := hint.New(fmt.Sprintf("group %s has not removed that member yet", late),
			"it needs a holder for that: see `vipd status`; start the members that are off, and repeat the command")
		return errors.Join(err, r.membership.cancelRemoval(context.WithoutCancel(ctx)))
	}
	return nil
}

// groupOf returns the name of a group that has or may have the member, or "" if
// there is none. This host cannot tell for a group that it is not running, as
// during startup or shutdown.
func (r *Roster) groupOf(id raft.ServerID) string {
	open := r.groups.All()
	for _, g := range r.group.Machine.State().Groups {
		i := slices.IndexFunc(open, func(m *group.Group) bool { return m.Info.ID == g.ID })
		if i < 0 || !open[i].IsMember() || open[i].Knows(id) {
			return g.Name
		}
	}
	return ""
}

// cancelRemoval clears State.Leaving, so that the leaders of the groups add the member again.
func (r *Membership) cancelRemoval(ctx context.Context) error {
	if r.group.Machine.State().Leaving == "" {
		return nil
	}
	for _, g := range r.group.Machine.State().Groups { // a dormant group may have dropped the member, and must stay awake to add it
		if len(g.Rested) == 0 {
			continue
		}
		g.Rested = nil
		if err := r.replicator.Commit(ctx, cluster.Command{Group: &g}); err != nil {
			return err
		}
	}
	return r.replicator.Commit(ctx, cluster.Command{Leaving: new(string)})
}
