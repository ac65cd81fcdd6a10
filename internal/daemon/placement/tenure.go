package placement

import (
	"context"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// This file says how far this host has come as the holder. Winning the lease is only the first step: the gate must
// open, earlier holders may have to be fenced, and the VIPs must be bound. A tenure is one host's time as the holder in
// one term.

// Stage says how far this host has come in a term. Each stage includes those before it.
type Stage int

// The stages.
const (
	Standby   Stage = iota
	Leased          // it has the lease
	Permitted       // and its gate is open: the VIPs are granted, and no other machine has them
	Bound           // and has bound them, after any fencing
	Answering       // and wants the load balancer's traffic
)

// Tenure is the answer to "does this host hold?". Each feature names the stage that it needs.
type Tenure struct {
	Term  uint64 // of the lease
	Stage Stage
}

// Tenure reads the live lease, since the agent may lag. It does not block. See also [Placer.NextTenure].
func (g *Placer) Tenure() Tenure {
	state := g.Agent.State()
	allowed := g.Permit.Allows()
	holding := state.Holding(time.Now())
	l := g.Node.Lease() // read last, since the caller may act on it
	t := Tenure{Term: l.Term}
	for _, reached := range []bool{l.Held, allowed, holding.Held && holding.Term == l.Term, state.Answering() && !g.ended()} {
		if !reached {
			break
		}
		t.Stage++
	}
	return t
}

// Has returns a function that reports whether this host has reached a stage.
func (g *Placer) Has(s Stage) func() bool { return func() bool { return g.Tenure().Stage >= s } }

// Serves reports whether clients reach the group's VIPs on this host. A leader may have the lease without any.
func (g *Placer) Serves() bool { return g.Tenure().Stage >= Bound && g.placed.Load().Active.HasVIP() }

// AwaitTenure blocks until done, which is called again after each change of the tenure, and reports false if ctx
// ends first.
func (g *Placer) AwaitTenure(ctx context.Context, done func() bool) bool {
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

// ended reports whether the group's features have been cancelled.
func (g *Placer) ended() bool { return wait.IsClosed(g.Ending) }

// NextTenure returns a channel that is closed when the tenure may have changed.
func (g *Placer) NextTenure() <-chan struct{} { return g.tenures.Next() }

// NoteTenure is called when the agent has bound or released the VIPs, or started the service.
func (g *Placer) NoteTenure() { g.tenures.Send() }
