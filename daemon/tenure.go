package daemon

import (
	"context"
	"time"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/wait"
)

// stage says how far this host has come in a term. Each stage includes those before it.
type stage int

const (
	standby   stage = iota
	leased          // it has the lease
	permitted       // and its gate is open: the VIPs are granted, and no other machine has them
	bound           // and has bound them, after any fencing
	answering       // and wants the load balancer's traffic
)

// tenure is the answer to "does this host hold?". Each feature names the stage that it needs.
type tenure struct {
	term  uint64 // of the lease
	stage stage
}

// tenure reads the live lease, since the agent may lag. It does not block. group.tenures signals a change.
func (g *group) tenure() tenure {
	state, allowed := g.agent.State(), g.permit.Allows()
	holding := state.Holding(time.Now())
	l := g.node.Lease() // read last, since the caller may act on it
	t := tenure{term: l.Term}
	for _, reached := range []bool{l.Held, allowed, holding.Held && holding.Term == l.Term, state.Answering() && !g.ended()} {
		if !reached {
			break
		}
		t.stage++
	}
	return t
}

// has returns a function that reports whether this host has reached a stage.
func (g *group) has(s stage) func() bool { return func() bool { return g.tenure().stage >= s } }

// serves reports whether clients reach the group's VIPs on this host. A leader may have the lease without any.
func (g *group) serves() bool { return g.tenure().stage >= bound && g.placed.Load().active.HasVIP() }

// awaitTenure blocks until done, which is called again after each change of the tenure, and reports false if ctx
// ends first.
func (g *group) awaitTenure(ctx context.Context, done func() bool) bool {
	for {
		changed := g.tenures.Next()
		if done() {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

func (g *group) ended() bool {
	select {
	case <-g.ending:
		return true
	default:
		return false
	}
}

// agentElection is the election as the agent uses it.
type agentElection struct {
	*election.Node
	tenures *wait.Broadcast
}

// SetTenure implements [agent.Election].
func (e agentElection) SetTenure(t cluster.Tenure) {
	e.Node.SetTenure(t)
	e.tenures.Send()
}
