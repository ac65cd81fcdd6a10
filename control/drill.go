package control

import (
	"slices"
	"strings"
	"time"
)

// DrillOrder is an order to rehearse a move.
type DrillOrder struct {
	Kind string `json:"kind"`           // one of [DrillKinds]
	Node string `json:"node,omitempty"` // in a transfer: the member that is to take over, by name or id; "": the best placed
	Back bool   `json:"back,omitempty"` // the addresses move back afterwards
	// DryRun changes nothing. The answer says who would take over from whom.
	DryRun bool `json:"dry_run,omitempty"`
}

// DrillLimit is the longest time of a drill. A move may wait for the operator's scripts and for the
// drain time.
const DrillLimit = 15 * time.Minute

// DrillKinds returns the kinds of drills, the gentlest first.
func DrillKinds() []string { return []string{"transfer", "check", "stop", "crash"} }

func (o DrillOrder) check() error {
	switch {
	case !slices.Contains(DrillKinds(), o.Kind):
		return UsageError("the kinds are "+strings.Join(DrillKinds(), ", "), "there is no drill %q", o.Kind)
	case o.Node != "" && o.Kind != "transfer":
		return UsageError("omit it, or run a transfer drill", "after a %s the cluster itself chooses who takes over", o.Kind)
	}
	return checkName("the node", o.Node)
}

// Drill is a rehearsal of a move, and what came of it.
type Drill struct {
	Term     uint64    `json:"term"` // in which From held; no other drill has the same term
	Kind     string    `json:"kind"`
	Time     time.Time `json:"time,omitzero"` // when the drill began
	By       string    `json:"by"`            // who gave the order, and on which member
	From     string    `json:"from"`          // the name of the holder before
	Foretold string    `json:"foretold"`      // the name of the member that was to take over
	Why      string    `json:"why"`           // why that member

	// Over says that the fields below are known.
	Over    bool        `json:"over"`
	To      string      `json:"to"`        // the name of the holder afterwards
	Failure string      `json:"failure"`   // why the drill failed; "" if it did
	Back    string      `json:"back"`      // what became of the move back; "" if nobody asked for it
	Outage  *Millis     `json:"outage_ms"` // the longest time without a good answer; nil if no member could watch
	Unheld  *Millis     `json:"unheld_ms"` // for how long nobody held, as the history says; nil if not known
	Whole   Millis      `json:"whole_ms"`  // from the beginning until all members were healthy again; 0: not known
	Steps   []DrillStep `json:"steps"`
	Views   []DrillView `json:"views"`
}

// DrillStep is one thing that a host did in a drill.
type DrillStep struct {
	Host string `json:"host"`
	What string `json:"what"`
	Took Millis `json:"took_ms"`
	Err  string `json:"error"`
}

// DrillView is what one member saw of the service from outside.
type DrillView struct {
	Host    string `json:"host"`
	Target  string `json:"target"`  // a URL; tcp://IP:PORT for a port
	Failure string `json:"failure"` // why the member could not watch; "" if it could
	Asked   int    `json:"asked"`
	Lost    int    `json:"lost"` // the questions without a good answer
	Outage  Millis `json:"outage_ms"`
	// Two says whether two hosts answered: "yes", "no", or why the member can't know.
	Two string `json:"two"`
}

// complete replaces nil lists.
func (d Drill) complete() Drill {
	d.Steps, d.Views = listed(d.Steps), listed(d.Views)
	return d
}
