package election

import (
	"context"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
)

// namedGroup is the [role] of a named group.
type namedGroup struct {
	*raftGroup
	host       *localHost
	memberSync *memberSync
}

func (*namedGroup) load() {}

func (*namedGroup) route(*router) {}

func (r *namedGroup) run(ctx context.Context, g *errgroup.Group, _ *sync.WaitGroup, _ *router) {
	g.Go(func() error { r.memberSync.syncMembersLoop(ctx); return nil })
}

func (r *namedGroup) close() {
	r.local.groups.remove(r.raftGroup)
	r.host.roster.removeGroup(r.raftGroup)
	r.host.pairing.removeVote(r.raftGroup)
}

// removeData leaves the log to [localHost.removeData].
func (r *namedGroup) removeData() error {
	r.local.groups.leave(r.data)
	return nil
}

// mayVote allows only the cluster's voters.
func (r *namedGroup) mayVote(waiting []raft.ServerID) []raft.ServerID {
	return slices.DeleteFunc(waiting, func(id raft.ServerID) bool { return !r.local.cluster.isVoter(id) })
}

func (r *namedGroup) witness() cluster.Witness { return r.host.witness().For(r.group.ID) }

func (r *namedGroup) paused(id datadir.Identity) bool {
	return slices.Contains(id.PausedIn, r.group.ID)
}

func (r *namedGroup) setPaused(id *datadir.Identity, paused bool) { setPausedIn(id, r.group, paused) }

func (*namedGroup) reportedGroups() []string { return nil }
