package election

import (
	"context"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/internal/group"
	"github.com/vipd/vipd/election/internal/member"
	"github.com/vipd/vipd/election/internal/rpc"
)

// namedGroup is the [role] of a named group.
type namedGroup struct {
	group      *group.Group
	host       *localHost
	memberSync *member.Sync
}

func (*namedGroup) load() {}

func (*namedGroup) route(*rpc.Router) {}

func (r *namedGroup) run(ctx context.Context, g *errgroup.Group, _ *sync.WaitGroup, _ *rpc.Router) {
	g.Go(func() error {
		r.memberSync.SyncMembersLoop(ctx)
		return nil
	})
}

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

// MayVote allows only the cluster's voters.
func (r *namedGroup) MayVote(waiting []raft.ServerID) []raft.ServerID {
	return slices.DeleteFunc(waiting, func(id raft.ServerID) bool { return !r.group.Host.Cluster.IsVoter(id) })
}

func (r *namedGroup) Witness() cluster.Witness { return r.host.Witness().For(r.group.Info.ID) }

func (r *namedGroup) paused(id datadir.Identity) bool {
	return slices.Contains(id.PausedIn, r.group.Info.ID)
}

func (r *namedGroup) setPaused(id *datadir.Identity, paused bool) {
	setPausedIn(id, r.group.Info, paused)
}

func (*namedGroup) ReportedGroups() []string { return nil }
