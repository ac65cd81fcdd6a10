package election

import (
	"context"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// The peer calls of this package. Paths and bodies are the wire format, which must stay compatible with earlier releases.
//
//nolint:gochecknoglobals // never changed
var (
	apiHandOver = endpoint[Move, Moved]{path: "/handover", scope: perGroup, leader: true, timeout: noTimeout, survivesElection: true}
	apiReady    = endpoint[none, cluster.Member]{path: "/ready", scope: perGroup} // release 0.1.0 answers {}
	apiPrepare  = command[none]{path: "/prepare", scope: perGroup, timeout: noTimeout}
	apiTiming   = endpoint[Rhythm, time.Duration]{path: "/timing", scope: perGroup}
	apiInherit  = command[[]cluster.Connection]{path: "/inherit", scope: perGroup}
)

// moveHandlers are the callbacks with which a host does its part in a switchover.
type moveHandlers struct {
	Move    func(context.Context, Move) (Moved, error) // on the leader: performs the switchover
	Prepare func(context.Context) error                // on the successor: warms up the service
	Timing  func(Rhythm) time.Duration                 // on the successor: how long the leader should delay the switchover
	Inherit func([]cluster.Connection)                 // on the successor: takes the previous holder's client connections
}

// route registers the peer calls of the group.
func (v *mover) route(r *router, h moveHandlers) {
	apiHandOver.handle(r, h.Move)
	apiReady.handle(r, v.answerReady)
	apiPrepare.handle(r, func(ctx context.Context, _ none) error { return h.Prepare(ctx) })
	apiTiming.handle(r, func(_ context.Context, of Rhythm) (time.Duration, error) { return h.Timing(of), nil })
	apiInherit.handle(r, func(_ context.Context, c []cluster.Connection) error {
		h.Inherit(c)
		return nil
	})
}
