package election

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/coalesce"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/report/event"
	"github.com/vipd/vipd/internal/wait"
)

// pairWarningDelay is how long two hosts may be the only voters before a warning is
// logged. That state is briefly normal during bootstrap.
const pairWarningDelay = time.Minute

// watch warns if two hosts are the only voters. On the leader, it also logs
// when members become unreachable and when they return.
func (g *raftGroup) watch(ctx context.Context) {
	// more is the last time at which the voters were not such a pair.
	silent, warned, more := make(map[raft.ServerID]bool), false, g.now()
	for g.sleepDetectingStall(ctx, coalesce.Wait(max(g.detect(), time.Second))) {
		if voters := g.view.Voters(); !g.knowsAll(voters) || !g.isPair(voters) {
			warned, more = false, g.now()
		} else if !warned && g.now().Sub(more) > pairWarningDelay {
			warned = true
			g.log.Warn("two hosts have the only votes: the loss of either stops the service; add a third host, or a witness")
		}
		if !g.leading() {
			clear(silent)
			continue
		}
		for _, id := range g.candidates() {
			_, other, known := g.find(string(id))
			gone := !g.reachable(id)
			if !known || gone == silent[id] || lease.IsStored(id) { // the daemon logs the state of the object store
				continue
			}
			switch silent[id] = gone; {
			case gone && other.Stopped:
				event.MemberStopped.Info(g.log, zap.String("member", other.Name), zap.String("address", other.Address))
			case gone:
				event.MemberSilent.Warn(g.log, zap.String("member", other.Name), zap.String("address", other.Address))
			default:
				event.MemberBack.Info(g.log, zap.String("member", other.Name), zap.String("address", other.Address))
			}
		}
	}
}

// sleepDetectingStall is like [sleep], and logs a stall of this process if the sleep took much
// too long.
func (g *raftGroup) sleepDetectingStall(ctx context.Context, d time.Duration) bool {
	began := g.now()
	running := wait.Sleep(ctx, d)
	if late := g.now().Sub(began) - d; late > g.detect()/2 {
		event.Stalled.Debug(g.log, zap.Duration("for", late))
	}
	return running
}
