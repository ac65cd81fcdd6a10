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
func (m *raftGroup) watch(ctx context.Context) {
	// more is the last time at which the voters were not such a pair.
	silent, warned, more := make(map[raft.ServerID]bool), false, m.now()
	for m.sleepDetectingStall(ctx, coalesce.Wait(max(m.detect(), time.Second))) {
		if voters := m.view.Voters(); !m.knowsAll(voters) || !m.isPair(voters) {
			warned, more = false, m.now()
		} else if !warned && m.now().Sub(more) > pairWarningDelay {
			warned = true
			m.log.Warn("two hosts have the only votes: the loss of either stops the service; add a third host, or a witness")
		}
		if !m.leading() {
			clear(silent)
			continue
		}
		for _, id := range m.candidates() {
			_, other, known := m.find(string(id))
			gone := !m.reachable(id)
			if !known || gone == silent[id] || lease.IsStored(id) { // the daemon logs the state of the object store
				continue
			}
			switch silent[id] = gone; {
			case gone && other.Stopped:
				event.MemberStopped.Info(m.log, zap.String("member", other.Name), zap.String("address", other.Address))
			case gone:
				event.MemberSilent.Warn(m.log, zap.String("member", other.Name), zap.String("address", other.Address))
			default:
				event.MemberBack.Info(m.log, zap.String("member", other.Name), zap.String("address", other.Address))
			}
		}
	}
}

// sleepDetectingStall is like [sleep], and logs a stall of this process if the sleep took much
// too long.
func (m *raftGroup) sleepDetectingStall(ctx context.Context, d time.Duration) bool {
	began := m.now()
	running := wait.Sleep(ctx, d)
	if late := m.now().Sub(began) - d; late > m.detect()/2 {
		event.Stalled.Debug(m.log, zap.Duration("for", late))
	}
	return running
}
