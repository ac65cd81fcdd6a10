package events

import (
	"github.com/vipd/vipd/internal/report/event"
	"github.com/vipd/vipd/internal/report/oldtext"
)

// Kind is a kind of event that operators and programs look for. docs/monitoring.md describes each.
type Kind struct {
	Name     string // never changes
	ID       string // the MESSAGE_ID in the journal, which never changes either
	Messages []string
}

// Kinds returns all kinds.
func Kinds() []Kind {
	var all []Kind
	for _, k := range event.Kinds() {
		all = append(all, exported(k))
	}
	return all
}

// KindOf returns the kind of events with that message, in this or an earlier release. It returns a zero Kind
// if the message has none.
func KindOf(message string) Kind { return exported(oldtext.EventType(message).Kind()) }

func exported(k event.Kind) Kind {
	kind := Kind{Name: k.Name, ID: k.ID}
	for _, t := range k.Types {
		kind.Messages = append(kind.Messages, t.Message())
	}
	return kind
}
