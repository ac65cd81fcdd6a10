package group

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/wait"
)

// PairWarningDelay is how long two hosts may be the only voters before a warning is
// logged. That state is briefly normal during bootstrap.
const PairWarningDelay = time.Minute

// Watch warns if two hosts are the only voters. On the leader, it also logs
// when members become unreachable and when they return.
func (g *Group) Watch(ctx context.Context) {
	// more is the last time at which the voters were not such a pair.
	silent := make(map[raft.ServerID]bool)
	warned := false
	more := g.Now()
	for g.sleepDetectingStall(ctx, wait.Coalesced(max(g.Detect(), time.Second))) {
		if voters := g.View.Voters(); !g.KnowsAll(voters) || !g.IsPair(voters) {
			warned = false
			more = g.Now()
		} else if !warned && g.Now().Sub(more) > PairWarningDelay {
			warned = true
			g.Log.Warn("two hosts have the only votes: the loss of either stops the service; add a third host, or a witness")
		}
		if !g.Leading() {
			clear(silent)
			continue
		}
		for _, id := range g.Candidates() {
			_, other, known := g.Find(string(id))
			gone := !g.Reachable(id)
			if !known || gone == silent[id] || lease.IsStored(id) { // the daemon logs the state of the object store
				continue
			}
			silent[id] = gone
			switch {
			case gone && other.Stopped:
				events.MemberStopped.Info(g.Log, zap.String("member", other.Name), zap.String("address", other.Address))
			case gone:
				events.MemberSilent.Warn(g.Log, zap.String("member", other.Name), zap.String("address", other.Address))
			default:
				events.MemberBack.Info(g.Log, zap.String("member", other.Name), zap.String("address", other.Address))
			}
		}
	}
}

// sleepDetectingStall is like [wait.Sleep], and logs a stall of this process if the sleep took much
// too long.
func (g *Group) sleepDetectingStall(ctx context.Context, d time.Duration) bool {
	began := g.Now()
	running := wait.Sleep(ctx, d)
	if late := g.Now().Sub(began) - d; late > g.Detect()/2 {
		events.Stalled.Debug(g.Log, zap.Duration("for", late))
	}
	return running
}
