package election

import (
	"context"
	"slices"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/wait"
)

// After a start of all hosts, the order of the starts and the length of the logs decide the election: nobody has applied
// the log, which has the priorities. So the winner looks at them before it acquires the lease. Safety does not depend on it.

func (m *raftGroup) startedCold() bool {
	heard, _ := m.protocol.LastHeard()
	return heard == 0 && m.resumed.record == nil && m.leading()
}

// honourPriority hands over to a member with a higher priority, if this one wins the first election. It stays
// where the service has outlasted the daemon. This member acquires no lease before it returns.
func (n *Node) honourPriority(ctx context.Context) {
	defer n.reporter.setHeldBack(false)
	elected := n.changed.until(ctx, func() bool { return n.leader() != "" })
	if !elected || !n.startedCold() || n.runsService() {
		return
	}
	term := n.raft.CurrentTerm()
	to, me := n.Mover.awaitPreferred(ctx), n.reporter.reported()
	if !me.Healthy || !to.Outranks(me) || n.Lease().Held || n.machine.State().Frozen != nil {
		return // the agent of an unhealthy leader hands over by itself
	}
	n.log.Info("handing over after the start", zap.String("to", to.Name), zap.String("reason", cluster.Ranks(to, me)))
	if err := n.Mover.HandOver(ctx, to, term); err != nil {
		n.log.Warn("the handover has failed, so there is another election", zap.Error(err))
	}
}

func (n *Node) runsService() bool {
	h := n.handlers.Load().Dirty
	return h != nil && slices.ContainsFunc(h.Answer(dirty.Question{}).Runs, func(r dirty.Run) bool {
		return r.Group == n.group.Name && !r.Left
	})
}

// awaitPreferred waits, on a leader that has started cold and has no lease, while a member that is still starting has a
// higher priority than those that are ready. One that runs at the election is out of quarantine 1.2 T later, which ends
// the wait. It returns the best successor, or nothing if the priorities call for none.
func (v *Mover) awaitPreferred(ctx context.Context) (best cluster.Member) {
	limit := v.protocol.Bound() * 6 / 5
	if led := v.protocol.LedSince(); led != 0 {
		limit -= v.now().Sub(led)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if _, until := v.protocol.Current(); until != 0 || limit <= 0 || !v.startedCold() || v.replicator.awaitState(ctx) != nil {
		return best
	}
	for v.leading() && v.hasPreferred(best) && ctx.Err() == nil {
		if m, err := v.successorNow(ctx, "", lease.Ready); err == nil && ctx.Err() == nil {
			best = m
		}
		if v.hasPreferred(best) {
			wait.Sleep(ctx, v.detect()/50)
		}
	}
	return best
}

// hasPreferred reports whether a voter that may be ready soon has a higher priority than best, and than this member if that
// is healthy. A record from before the start says that its member is healthy, or that it has stopped.
func (v *Mover) hasPreferred(best cluster.Member) bool {
	var others []cluster.Member
	for _, id := range v.candidates() {
		if _, m, ok := v.find(string(id)); ok && !m.Witness {
			others = append(others, m)
		}
	}
	if len(others) == 0 {
		return false
	}
	floor := slices.MinFunc(others, func(a, b cluster.Member) int { return a.EffectivePriority() - b.EffectivePriority() })
	if me := v.reporter.reported(); me.Healthy {
		floor = me
	}
	if best.ID != "" && best.EffectivePriority() > floor.EffectivePriority() {
		floor = best
	}
	mayAnswer := v.now().Sub(v.protocol.LedSince()) < v.detect()/4
	return slices.ContainsFunc(others, func(m cluster.Member) bool {
		starting := m.Healthy || !m.Able && !m.Paused && !m.Excluded
		return m.EffectivePriority() > floor.EffectivePriority() && starting && (mayAnswer || v.reachable(raft.ServerID(m.ID)))
	})
}
