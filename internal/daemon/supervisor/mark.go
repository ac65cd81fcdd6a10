package supervisor

import (
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/agent"
)

// This file passes the agent's reports to the host's record, and its permission to start to the items. The mark is the
// part of a report that says "this host may start the service at any moment". The order matters: the record must have
// the mark before an item may start, and no item may start any more when the record loses it.

// mark keeps a host with fencing off the record while it only waits for its VIPs. Another group may have those for good,
// and would fence this host as soon as it fell silent.
type mark struct {
	mu lease.Mutex
	// last is the agent's last report.
	last agent.SetRun
	// inEffect says that the record has been given the mark of that report. With fencing, that is delayed until the
	// first survey.
	inEffect bool
}

// report passes the agent's report on. The permit and the mark change in the order that keeps each start on record.
func (g *Supervisor) report(x agent.SetRun) {
	m := &g.mark
	m.mu.Lock()
	defer m.mu.Unlock()
	// The permit is withdrawn before noteStart reads the items, since a start may have begun after the agent's last
	// look. No item can start after that read.
	if !x.Permit {
		g.Units.Permit(nil)
	}
	m.last = x
	m.inEffect = x.Marked && (m.inEffect || x.Permit || !x.Fenced)
	g.noteStart()
	// A permit is given only after the record has the mark.
	if x.Permit {
		g.Units.Permit(x.Listed)
	}
}

// applyMark puts a delayed mark into effect. The call must precede each survey, which is only valid if this host was
// marked before it read the other records.
func (g *Supervisor) applyMark() {
	m := &g.mark
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.last.Marked && !m.inEffect {
		m.inEffect = true
		g.noteStart()
	}
}

// noteStart updates the host's record. The caller holds g.mark.mu.
func (g *Supervisor) noteStart() {
	r := g.mark.last.Report
	r.Marked = g.mark.inEffect
	r.Items = g.Units.Items()
	g.Dirty.Report(r)
}
