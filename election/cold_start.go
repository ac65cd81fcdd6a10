package election

import (
	"context"
	"slices"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// After a start of all hosts, the order of the starts and the length of the logs decide the election: nobody has applied
// the log, which has the priorities. So the winner looks at them before it acquires the lease. Safety does not depend on it.

// honourPriority hands over to a member with a higher priority, if this one wins the first election. It stays
// where the service has outlasted the daemon. This member acquires no lease before it returns.
func (n *Node) honourPriority(ctx context.Context) {
	defer n.Reporter.SetHeldBack(false)
	elected := n.group.Changed.Until(ctx, func() bool { return n.group.Leader() != "" })
	if !elected || !n.group.StartedCold() || n.runsService() {
		return
	}
	term := n.group.Raft.CurrentTerm()
	to := n.Mover.AwaitPreferred(ctx)
	me := n.Reporter.Reported()
	if !me.Healthy || !to.Outranks(me) || n.Lease().Held || n.group.Machine.State().Frozen != nil {
		return // the agent of an unhealthy leader hands over by itself
	}
	n.group.Log.Info("handing over after the start", zap.String("to", to.Name), zap.String("reason", cluster.Ranks(to, me)))
	if err := n.Mover.HandOver(ctx, to, term); err != nil {
		n.group.Log.Warn("the handover has failed, so there is another election", zap.Error(err))
	}
}

func (n *Node) runsService() bool {
	h := n.handlers.Load().Dirty
	return h != nil && slices.ContainsFunc(h.Answer(dirty.Question{}).Runs, func(r dirty.Run) bool {
		return r.Group == n.group.Info.Name && !r.Left
	})
}
