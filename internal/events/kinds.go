package events

// Kind is a kind of event that operators and programs look for. docs/monitoring.md describes each.
type DescribedKind struct {
	Name     string // never changes
	ID       string // the MESSAGE_ID in the journal, which never changes either
	Messages []string
}

// Kinds returns all kinds.
func DescribedKinds() []DescribedKind {
	var all []DescribedKind
	for _, k := range Kinds() {
		all = append(all, exported(k))
	}
	return all
}

// KindOf returns the kind of events with that message, in this or an earlier release. It returns a zero Kind
// if the message has none.
func KindOf(message string) DescribedKind { return exported(EventType(message).Kind()) }

func exported(k Kind) DescribedKind {
	kind := DescribedKind{Name: k.Name, ID: k.ID}
	for _, t := range k.Types {
		kind.Messages = append(kind.Messages, t.Message())
	}
	return kind
}
