package election

import (
	"context"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/member"
	"github.com/vipd/vipd/election/rpc"
)

// This file has what a named group does differently from the default group. The default group's log carries the state
// of the cluster: its members, certificates and groups. A named group only elects the holder of its own VIPs, and
// copies its members and voters from the cluster.

// namedGroup is the [role] of a named group.
type namedGroup struct {
	group      *group.Group // this host's instance of the named group
	host       *localHost   // the parts that all groups on this host share
	memberSync *member.Sync // copies the cluster's members while this host leads the group
}

// load has nothing to read: access to this host is decided by the default group's log.
func (*namedGroup) load() {}

// route adds nothing to the calls that every group serves.
func (*namedGroup) route(*rpc.Router) {}

func (r *namedGroup) run(ctx context.Context, g *errgroup.Group, _ *sync.WaitGroup, _ *rpc.Router) {
	g.Go(func() error {
		r.memberSync.SyncMembersLoop(ctx)
		return nil
	})
}

// close takes the group off the host's list first, so that nothing finds it there without its other parts.
func (r *namedGroup) close() {
	r.group.Host.Groups.Remove(r.group)
	r.host.roster.RemoveGroup(r.group)
	r.host.pairing.RemoveVote(r.group)
}

// removeData leaves the log to [localHost.removeData].
func (r *namedGroup) removeData() error {
	r.group.Host.Groups.Leave(r.group.Data)
	return nil
}

// MayVote allows only the cluster's voters. The cluster decides when a second host or a witness gets its vote, and a
// group with other voters could lose its quorum while the cluster has one.
func (r *namedGroup) MayVote(waiting []raft.ServerID) []raft.ServerID {
	return slices.DeleteFunc(waiting, func(id raft.ServerID) bool { return !r.group.Host.Cluster.IsVoter(id) })
}

// Witness returns the group's own object in the store of the cluster's witness. The object has a log and a vote, so
// groups cannot share one.
func (r *namedGroup) Witness() cluster.Witness { return r.host.Witness().For(r.group.Info.ID) }

func (r *namedGroup) paused(id datadir.Identity) bool {
	return slices.Contains(id.PausedIn, r.group.Info.ID)
}

func (r *namedGroup) setPaused(id *datadir.Identity, paused bool) {
	setPausedIn(id, r.group.Info, paused)
}

// ReportedGroups returns nil, since a host reports its groups only to the default group.
func (*namedGroup) ReportedGroups() []string { return nil }
