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
	apiSetDetect     = command[time.Duration]{path: "/detect/set", leader: true, timeout: noTimeout}
	apiDetect        = endpoint[none, cluster.Timing]{path: "/detect", leader: true}
	apiDetectStep    = endpoint[none, hostTiming]{path: "/detect/step", survivesElection: true}
	apiDetectApplied = endpoint[none, uint64]{path: "/detect/applied"} // see [timing.answerEarlierLeader]
	apiRaftDetect    = command[time.Duration]{path: "/detect/raft", survivesElection: true}
)

// route registers the peer calls that every host answers.
func (t *timing) route(r *router) {
	apiDetectStep.handle(r, func(context.Context, none) (hostTiming, error) {
		return hostTiming{Latest: t.host.latestTiming(), Applied: *t.applied.Load()}, nil
	})
	apiDetectApplied.handle(r, t.answerEarlierLeader)
	apiRaftDetect.handle(r, t.handleRaftDetect)
}

// route registers the peer calls that the leader answers.
func (c *detectChanger) route(router *router) {
	apiSetDetect.handle(router, c.changeDetect)
	apiDetect.handle(router, func(ctx context.Context, _ none) (cluster.Timing, error) { return c.settledTiming(ctx) })
}
