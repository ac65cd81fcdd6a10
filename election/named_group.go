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
	group      *raftGroup
	host       *localHost
	memberSync *memberSync
}

func (*namedGroup) load() {}

func (*namedGroup) route(*router) {}

func (r *namedGroup) run(ctx context.Context, g *errgroup.Group, _ *sync.WaitGroup, _ *router) {
	g.Go(func() error { r.memberSync.syncMembersLoop(ctx); return nil })
}

func (r *namedGroup) close() {
	r.group.local.groups.remove(r.group)
	r.host.roster.removeGroup(r.group)
	r.host.pairing.removeVote(r.group)
}

// removeData leaves the log to [localHost.removeData].
func (r *namedGroup) removeData() error {
	r.group.local.groups.leave(r.group.data)
	return nil
}

// mayVote allows only the cluster's voters.
func (r *namedGroup) mayVote(waiting []raft.ServerID) []raft.ServerID {
	return slices.DeleteFunc(waiting, func(id raft.ServerID) bool { return !r.group.local.cluster.isVoter(id) })
}

func (r *namedGroup) witness() cluster.Witness { return r.host.witness().For(r.group.info.ID) }

func (r *namedGroup) paused(id datadir.Identity) bool {
	return slices.Contains(id.PausedIn, r.group.info.ID)
}

func (r *namedGroup) setPaused(id *datadir.Identity, paused bool) {
	setPausedIn(id, r.group.info, paused)
}

func (*namedGroup) reportedGroups() []string { return nil }
