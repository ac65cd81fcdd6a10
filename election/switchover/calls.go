package switchover

import (
	"context"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/rpc"
)

// The peer calls of this package. Paths and bodies are the wire format.
//
//nolint:gochecknoglobals // never changed
var (
	HandOverCall = rpc.Endpoint[Move, Moved]{Path: "/handover", Scope: rpc.PerGroup, Leader: true, Timeout: rpc.NoTimeout, SurvivesElection: true}
	ReadyCall    = rpc.Endpoint[rpc.None, cluster.Member]{Path: "/ready", Scope: rpc.PerGroup}
	PrepareCall  = rpc.Command[rpc.None]{Path: "/prepare", Scope: rpc.PerGroup, Timeout: rpc.NoTimeout}
	apiTiming    = rpc.Endpoint[Rhythm, time.Duration]{Path: "/timing", Scope: rpc.PerGroup}
	InheritCall  = rpc.Command[[]cluster.Connection]{Path: "/inherit", Scope: rpc.PerGroup}
)

// Handlers are the callbacks with which a host does its part in a switchover.
type Handlers struct {
	Move    func(context.Context, Move) (Moved, error) // on the leader: performs the switchover
	Prepare func(context.Context) error                // on the successor: warms up the service
	Timing  func(Rhythm) time.Duration                 // on the successor: how long the leader should delay the switchover
	Inherit func([]cluster.Connection)                 // on the successor: takes the previous holder's client connections
}

// Route registers the peer calls of the group.
func (v *Mover) Route(r *rpc.Router, h Handlers) {
	HandOverCall.Handle(r, func(ctx context.Context, m Move) (Moved, error) {
		moved, err := h.Move(ctx, m)
		if to, _, found := v.group.Find(moved.To); found {
			moved.WriteTime = v.group.Guard.WriteTime(to.ID)
		}
		return moved, err
	})
	ReadyCall.Handle(r, v.answerReady)
	PrepareCall.Handle(r, func(ctx context.Context, _ rpc.None) error { return h.Prepare(ctx) })
	apiTiming.Handle(r, func(_ context.Context, of Rhythm) (time.Duration, error) { return h.Timing(of), nil })
	InheritCall.Handle(r, func(_ context.Context, c []cluster.Connection) error {
		h.Inherit(c)
		return nil
	})
}
