package supervisor

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file says what a start of the service is waiting for. It decides nothing. A start needs clearance: a survey must
// have asked each host that may still run the service, and each must have given proof of its stop.

// describeWait returns the diagnostic for a start that has no clearance yet.
func (g *Supervisor) describeWait(c agent.Clearance) diag.Diagnostic {
	self := g.Settings().Node.Name
	silent := g.Unanswered()
	switch {
	case c.AwaitsWatchdogs():
		return diag.ServiceAwaitsWatchdogs(self, c.Names())
	case len(c.Awaited) > 0:
		return diag.ServiceAwaitsResources(self, c.Names())
	case len(silent) > 0:
		return diag.ServiceAwaitsAnswers(self, silent)
	default:
		return diag.ServiceAwaitsLog(self)
	}
}

// Unanswered returns the names of the hosts that the running survey has asked, and that have not answered.
// It does not ask the election, which calls it.
func (g *Supervisor) Unanswered() []string {
	g.questions.mu.Lock()
	defer g.questions.mu.Unlock()
	return slices.Sorted(maps.Values(g.questions.open))
}

// surveying marks the context of a survey, since hosts are asked for other purposes too.
type surveying struct{}

// survey is [dirty.Access.Survey], and keeps track of its questions.
func (g *Supervisor) survey(ctx context.Context, unreleased []dirty.Identity) ([]dirty.Suspect, error) {
	defer g.questions.clear()
	return g.Dirty.Survey(context.WithValue(ctx, surveying{}, true), unreleased)
}

// questions holds the members that owe an answer. Its methods are safe for concurrent use.
type questions struct {
	mu   sync.Mutex
	open map[string]string // names by ID
}

func (q *questions) add(m dirty.Identity) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.open == nil {
		q.open = make(map[string]string)
	}
	q.open[m.ID] = m.Name
}

func (q *questions) remove(id string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.open, id)
}

func (q *questions) clear() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.open = nil
}

// questioned records the questions of a survey on their way to the members.
type questioned struct {
	dirty.Members
	questions *questions
}

// Ask leaves a question open after a failure, because the survey repeats it.
func (m questioned) Ask(ctx context.Context, id string, q dirty.Question) (dirty.Answer, error) {
	if ctx.Value(surveying{}) == nil {
		return m.Members.Ask(ctx, id, q)
	}
	for _, peer := range m.Peers() {
		if peer.ID == id {
			m.questions.add(peer.Identity)
		}
	}
	answer, err := m.Members.Ask(ctx, id, q)
	if err == nil {
		m.questions.remove(id)
	}
	return answer, err
}
