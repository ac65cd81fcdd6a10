package explain

import (
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/events"
	"github.com/vipd/vipd/internal/event"
)

// Incident is a change of holder, with what the members have noticed around it.
type Incident struct {
	Change control.Change `json:"change"`
	Detect control.Millis `json:"detect_ms"`
	control.Evidence
}

// The time around a change of holder in which events belong to it. A planned move may take minutes to
// drain, and the script of the new holder minutes to start the service.
const (
	Before = 15 * time.Minute
	After  = 5 * time.Minute
)

// Around returns the period in which events belong to a change of holder.
func Around(c control.Change) control.Period {
	return control.Period{From: c.Time.Add(-Before), To: c.Time.Add(After)}
}

// Unheld returns the change of holder that explains why nobody holds now: last is the last change, and
// nobody has taken over from its holder.
func Unheld(last control.Change, now time.Time) control.Change {
	return control.Change{Time: now, From: last.To, Term: last.Term}
}

// seen is an event, and the member that noticed it.
type seen struct {
	events.Event
	by string
}

// all returns the events of all members in the order of time.
func (i Incident) all() []seen {
	var found []seen
	for _, m := range i.Members {
		for _, e := range m.Events {
			found = append(found, seen{e, m.Name})
		}
	}
	slices.SortStableFunc(found, func(a, b seen) int { return a.Time.Compare(b.Time) })
	return found
}

// has reports whether the event has that type, and details with these names and values.
func (s seen) has(t event.Type, details ...string) bool {
	if event.Type(s.Message) != t {
		return false
	}
	for pair := range slices.Chunk(details, 2) {
		if s.Detail(pair[0]) != pair[1] {
			return false
		}
	}
	return true
}

// is reports whether the event is of that kind and was noticed by that member.
func (s seen) is(by, kind string) bool { return s.by == by && s.Kind == kind }

// account returns what a member said; nil if no member has that name.
func (i Incident) account(name string) *control.Account {
	at := slices.IndexFunc(i.Members, func(m control.Account) bool { return m.Name == name })
	if at < 0 {
		return nil
	}
	return &i.Members[at]
}

// first returns the first event that fits, from a time on; the zero seen if there is none.
func first(found []seen, from time.Time, fits func(seen) bool) seen {
	for _, s := range found {
		if !s.Time.Before(from) && fits(s) {
			return s
		}
	}
	return seen{}
}

// last returns the last event that fits, up to a time; the zero seen if there is none.
func last(found []seen, to time.Time, fits func(seen) bool) seen {
	for _, s := range slices.Backward(found) {
		if !s.Time.After(to) && fits(s) {
			return s
		}
	}
	return seen{}
}

// withoutAdvice returns a reason without what to look at.
func withoutAdvice(reason string) string {
	reason, _, _ = strings.Cut(reason, " (hint: ")
	reason, _, _ = strings.Cut(reason, ": look at ")
	return reason
}
