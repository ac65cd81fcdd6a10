package election

import (
	"context"
	"errors"

	"github.com/vipd/vipd/election/cluster"
)

// The peer calls of this package. Paths and bodies are the wire format, which must stay compatible with earlier releases.
//
//nolint:gochecknoglobals // never changed
var (
	apiMeasured = command[cluster.Measurement]{path: "/measured", scope: perGroup, leader: true, deferrable: true}
	apiLastHeld = endpoint[uint64, lastHeld]{path: "/lastheld", scope: perGroup} // before that term
	apiClock    = endpoint[none, leaderClock]{path: "/clock", scope: perGroup, leader: true}
	apiRun      = command[runReport]{path: "/run", scope: perGroup, leader: true, deferrable: true}
)

// route registers the peer calls of the group.
func (w *downtimeTracker) route(r *router) {
	apiMeasured.handle(r, w.recordMeasured)
	apiLastHeld.handle(r, w.answerLastHeld)
	apiClock.handle(r, w.answerClock)
	apiRun.handle(r, w.recordRun)
}

// recordMeasured adds a member's measurement to the history.
func (w *downtimeTracker) recordMeasured(ctx context.Context, m cluster.Measurement) error {
	switch history := w.group.machine.State().History; {
	case history.Last().Term < m.Term:
		return errors.New("the holder of that term is not in the history yet")
	case !history.Lacks(m):
		return nil
	}
	return w.replicator.commit(ctx, cluster.Command{Measurement: &m})
}
