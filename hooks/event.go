package hooks

import "github.com/vipd/vipd/internal/fence"

// Event is the information passed to a script.
type Event struct {
	// State is the new state: MASTER, BACKUP, FAULT or STOP. [Runner.Prepare], [Runner.Fence] and
	// [Runner.Tell] set State to PREPARE, FENCE and EVENT.
	State string
	// Previous is the state before State; empty at the start.
	Previous string
	// Term is the election term of the change.
	Term uint64
	// Reason is a human-readable reason for the change.
	Reason string
	// Leader is the name of the host that now holds the addresses; empty if no holder is known.
	Leader string
	// Holders, if not nil, supplies Leader when a script starts, which can be long after its event.
	Holders Holders
	// OldHolder is the name of the previous holder that must be fenced; empty if
	// there is none.
	OldHolder string
	// OldAddress is the node IP of OldHolder, without a port.
	OldAddress string
	// Kind and JSON are for [Runner.Tell]: the event's kind and its JSON
	// encoding.
	Kind, JSON string
	// Agent is the call, if the script is a fence agent. The Runner sets it.
	Agent *fence.Call
}

// Holders knows who holds the addresses.
type Holders interface {
	// Holder returns the present value of Event.Leader.
	Holder() string
}

// now returns e as a script that starts now gets it.
func (e Event) now() Event {
	if e.Holders != nil {
		e.Leader = e.Holders.Holder()
		e.Holders = nil
	}
	return e
}
