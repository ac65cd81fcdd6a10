package election

import (
	"context"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/rpc"
)

// role is all that differs between the default group and a named group. The log of the default group also carries
// the state of the cluster, and its role is the [localHost]. A named group copies that state, and its role is a [namedGroup].
// The constructors choose the role; no other code asks which kind of group it serves.
type role interface {
	group.Role

	// load reads what is needed from the log before Raft starts. It may panic on a damaged log.
	load()
	// route registers the peer calls that only this role serves.
	route(r *rpc.Router)
	// run starts the role's goroutines, which end with ctx. Those that may hang with the disk go into background.
	run(ctx context.Context, g *errgroup.Group, background *sync.WaitGroup, routes *rpc.Router)
	// close is called after Raft has stopped.
	close()
	// removeData is called after close, if the host has left its cluster.
	removeData() error

	// paused and setPaused read and write the group's pause in the stored identity.
	paused(id datadir.Identity) bool
	setPaused(id *datadir.Identity, paused bool)
}
