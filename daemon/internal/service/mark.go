package service

import (
	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/election/lease"
)

// mark keeps a host with fencing off the record while it only waits for its VIPs. Another group may have those for good,
// and would fence this host as soon as it fell silent.
type mark struct {
	mu       lease.Mutex
	last     agent.SetRun
	inEffect bool
}

// report passes the agent's report on. It reads the items after it has withdrawn a permit, since a start may have begun
// after the agent's last look.
func (g *Group) report(x agent.SetRun) {
	m := &g.mark
	m.mu.Lock()
	defer m.mu.Unlock()
	if !x.Permit {
		g.Units.Permit(nil)
	}
	m.last = x
	m.inEffect = x.Marked && (m.inEffect || x.Permit || !x.Fenced)
	g.noteStart()
	if x.Permit {
		g.Units.Permit(x.Listed)
	}
}

// applyMark must precede each survey.
func (g *Group) applyMark() {
	m := &g.mark
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.last.Marked && !m.inEffect {
		m.inEffect = true
		g.noteStart()
	}
}

// noteStart updates the host's record. The caller holds g.mark.mu.
func (g *Group) noteStart() {
	r := g.mark.last.Report
	r.Marked = g.mark.inEffect
	r.Items = g.Units.Items()
	g.Dirty.Report(r)
}
