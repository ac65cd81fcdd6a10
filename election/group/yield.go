package group

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/internal/wait"
)

// Groups fail over together, and share the CPU and the disk. So what a winner writes and starts yields to the others.

// yieldingLog delays a new leader's first entry while other groups on this host are still electing a leader or binding
// their VIPs after the same failure. They need the disks and the CPU, and this group has its lease already. Everything
// else that a new leader writes queues behind that entry. A group with fencing does not wait, since it needs a commit to
// bind its VIPs.
type yieldingLog struct {
	raft.LogStore
	group *Group
}

// electionPoll is how often a group that yields checks on the other groups.
const electionPoll = 20 * time.Millisecond

// StoreLogs writes entries to the log. It waits for at most T/2, and half a second.
func (l yieldingLog) StoreLogs(logs []*raft.Log) error {
	if m := l.group; len(logs) == 1 && logs[0].Type == raft.LogNoop && m.View.Leading(logs[0].Term) && !m.Settings.Load().Fences {
		m.Yield(context.Background(), min(m.Detect()/2, 500*time.Millisecond))
	}
	return l.LogStore.StoreLogs(logs)
}

// Yield blocks for at most limit while other groups on this host fail over after the same failure as this one.
func (g *Group) Yield(ctx context.Context, limit time.Duration) {
	if !g.hasJustLostLeader() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for ctx.Err() == nil && g.othersFailOver() {
		wait.Sleep(ctx, min(electionPoll, g.Detect()/25))
	}
}

// othersFailOver asks the candidates first. Each question takes the lock of a lease, and many groups ask at once.
func (g *Group) othersFailOver() bool {
	others := slices.DeleteFunc(g.Host.Logs(), func(other *Group) bool { return other == g })
	return slices.ContainsFunc(others, func(o *Group) bool { return o.Raft.State() == raft.Candidate && o.isElecting() }) ||
		slices.ContainsFunc(others, (*Group).isBinding) || slices.ContainsFunc(others, (*Group).isElecting)
}

// isBinding reports whether this member has won a failover and can bind its VIPs at once, but has not done so yet.
func (g *Group) isBinding() bool {
	return g.Raft.State() == raft.Leader && g.BoundIn.Load() != g.Raft.CurrentTerm() && !g.Settings.Load().Fences && g.hasJustLostLeader()
}

// hasJustLostLeader reports whether the last contact with another leader is as old as it is during a failover.
func (g *Group) hasJustLostLeader() bool {
	heard, _ := g.Protocol.LastHeard()
	silence := g.Now().Sub(heard)
	return heard != 0 && silence > g.Detect()*9/10 && silence < 2*g.Detect()
}

// isElecting reports whether a failover has begun, and this member has neither acknowledged a new leader nor been
// acknowledged as one. So does a leader after `vipd restart`, while its inherited lease lasts.
func (g *Group) isElecting() bool {
	if r := g.Resumed.Record; r != nil && g.Now() < r.Lease.Until {
		return g.Protocol.LedSince() == 0
	}
	heard, _ := g.Protocol.LastHeard()
	return g.hasJustLostLeader() && g.Protocol.LedSince() < heard
}
