package downtime

import (
	"context"
	"errors"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/rpc"
)

// The peer calls of this package. Paths and bodies are the wire format.
//
//nolint:gochecknoglobals // never changed
var (
	apiMeasured = rpc.Command[cluster.Measurement]{Path: "/measured", Scope: rpc.PerGroup, Leader: true, Deferrable: true}
	apiLastHeld = rpc.Endpoint[uint64, lastHeld]{Path: "/lastheld", Scope: rpc.PerGroup} // before that term
	apiClock    = rpc.Endpoint[rpc.None, leaderClock]{Path: "/clock", Scope: rpc.PerGroup, Leader: true}
	apiRun      = rpc.Command[runReport]{Path: "/run", Scope: rpc.PerGroup, Leader: true, Deferrable: true}
)

// Route registers the peer calls of the group.
func (w *Tracker) Route(r *rpc.Router) {
	apiMeasured.Handle(r, w.recordMeasured)
	apiLastHeld.Handle(r, w.answerLastHeld)
	apiClock.Handle(r, w.answerClock)
	apiRun.Handle(r, w.recordRun)
}

// recordMeasured adds a member's measurement to the history.
func (w *Tracker) recordMeasured(ctx context.Context, m cluster.Measurement) error {
	switch history := w.group.Machine.State().History; {
	case history.Last().Term < m.Term:
		return errors.New("the holder of that term is not in the history yet")
	case !history.Lacks(m):
		return nil
	}
	return w.replicator.Commit(ctx, cluster.Command{Measurement: &m})
}
