package explain

import (
	"slices"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
)

// Incident is a change of holder, with the members' events around it.
type Incident struct {
	Change control.Change `json:"change"`
	// Downtime is the period without service in which the change took place; nil if none is known.
	Downtime *control.Downtime `json:"downtime,omitempty"`
	// Later is the newest period without service, if that came after the last change.
	Later  *control.Downtime `json:"later_downtime,omitempty"`
	Detect control.Millis    `json:"detect_ms"`
	control.Evidence
}

// The window of events that belong to a change of holder. A switchover may take
// minutes to drain, and the new holder's script minutes to start the service.
const (
	Before = 15 * time.Minute
	After  = 5 * time.Minute
)

// Around returns the period in which events belong to a change of holder.
func Around(c control.Change) control.Period {
	return control.Period{From: c.Time.Add(-Before), To: c.Time.Add(After)}
}

// Unheld returns a pseudo change that stands for an ongoing outage: last is the
// most recent change, and no member has taken over from its holder.
func Unheld(last control.Change, now time.Time) control.Change {
	return control.Change{Time: now, From: last.To, Term: last.Term}
}

// memberEvent is an event and the member that recorded it.
type memberEvent struct {
	events.Event
	by string
}

// all returns the events of all members in chronological order.
func (i Incident) all() []memberEvent {
	var found []memberEvent
	for _, m := range i.Members {
		for _, e := range m.Events {
			found = append(found, memberEvent{e, m.Name})
		}
	}
	slices.SortStableFunc(found, func(a, b memberEvent) int { return a.Time.Compare(b.Time) })
	return found
}

func (s memberEvent) eventType() events.Type {
	if s.Type == "" {
		return events.EventType(s.Message)
	}
	return events.Type(s.Type)
}

// has reports whether the event has that type, and details with these names and values.
func (s memberEvent) has(t events.Type, details ...string) bool {
	if s.eventType() != t {
		return false
	}
	for pair := range slices.Chunk(details, 2) {
		if s.Detail(pair[0]) != pair[1] {
			return false
		}
	}
	return true
}

// is reports whether the event is of that kind and was recorded by that member.
func (s memberEvent) is(by, kind string) bool { return s.by == by && s.Kind == kind }

// account returns a member's events; nil if no member has that name.
func (i Incident) account(name string) *control.Account {
	at := slices.IndexFunc(i.Members, func(m control.Account) bool { return m.Name == name })
	if at < 0 {
		return nil
	}
	return &i.Members[at]
}

// first returns the first matching event at or after from, or the zero value.
func first(found []memberEvent, from time.Time, fits func(memberEvent) bool) memberEvent {
	for _, s := range found {
		if !s.Time.Before(from) && fits(s) {
			return s
		}
	}
	return memberEvent{}
}

// last returns the last matching event at or before to, or the zero value.
func last(found []memberEvent, to time.Time, fits func(memberEvent) bool) memberEvent {
	for _, s := range slices.Backward(found) {
		if !s.Time.After(to) && fits(s) {
			return s
		}
	}
	return memberEvent{}
}

// withoutAdvice strips the hint from a reason.
func withoutAdvice(reason string) string { return events.WithoutAdvice(diag.WithoutHints(reason)) }
