package timing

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
	SetDetectCall = rpc.Command[time.Duration]{Path: "/detect/set", Leader: true, Timeout: rpc.NoTimeout}
	apiDetect     = rpc.Endpoint[rpc.None, cluster.Timing]{Path: "/detect", Leader: true}
	apiDetectStep = rpc.Endpoint[rpc.None, hostTiming]{Path: "/detect/step", SurvivesElection: true}
	apiRaftDetect = rpc.Command[time.Duration]{Path: "/detect/raft", SurvivesElection: true}
)

// Route registers the peer calls that every host answers.
func (t *Stepper) Route(r *rpc.Router) {
	apiDetectStep.Handle(r, func(context.Context, rpc.None) (hostTiming, error) {
		return hostTiming{Latest: t.host.LatestTiming(), Applied: *t.applied.Load()}, nil
	})
	apiRaftDetect.Handle(r, t.handleRaftDetect)
}

// Route registers the peer calls that the leader answers.
func (c *Changer) Route(router *rpc.Router) {
	SetDetectCall.Handle(router, c.changeDetect)
	apiDetect.Handle(router, func(ctx context.Context, _ rpc.None) (cluster.Timing, error) { return c.settledTiming(ctx) })
}
