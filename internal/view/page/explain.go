package page

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/view/explain"
)

const (
	settled         = 5 * time.Second // after a change of holder the service has usually been started
	refreshInterval = time.Minute     // a member that comes back may know more
)

// explainer fetches the report on the last change of holder while the page is
// being viewed.
type explainer struct {
	host   Host
	asking chan struct{} // semaphore: held while the members are queried
	last   atomic.Pointer[explained]
}

// explained is the cached report on a change of holder.
type explained struct {
	change   control.Change
	at       time.Time
	incident *explain.Incident // nil if the members could not be asked
}

// of returns the report on the last change of holder in s, or the zero Story if
// it has not been fetched yet.
func (e *explainer) of(s control.Status) explain.Story {
	if last := e.last.Load(); last != nil && last.incident != nil && len(s.History) > 0 && same(last.change, s.History[0]) {
		incident := *last.incident
		incident.Downtime = s.DowntimeAt(s.History[0])
		return incident.Story(s.Time.Location())
	}
	return explain.Story{}
}

func same(a, b control.Change) bool { return a.Term == b.Term && a.Time.Equal(b.Time) }

// due reports whether it is time to query the members. The new holder's clock
// may be wrong.
func (e *explainer) due(s control.Status) bool {
	if len(s.History) == 0 {
		return false
	}
	age := s.Time.Sub(s.History[0].Time).Abs()
	last := e.last.Load()
	if last == nil || !same(last.change, s.History[0]) {
		return age >= settled
	}
	return age < explain.After && time.Since(last.at) >= refreshInterval
}

// ask queries the members if that is due and no query is running. It may take a
// few seconds.
func (e *explainer) ask(ctx context.Context, s control.Status) {
	select {
	case e.asking <- struct{}{}:
		defer func() { <-e.asking }()
	default:
		return
	}
	if !e.due(s) {
		return
	}
	answer := explained{change: s.History[0], at: time.Now()}
	if incident, err := e.host.Explain(context.WithoutCancel(ctx), answer.change); err == nil {
		answer.incident = &incident
	}
	e.last.Store(&answer)
}
