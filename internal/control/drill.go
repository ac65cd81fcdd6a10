package control

import (
	"slices"
	"strings"
	"time"
)

// DrillOrder is a request to run a failover drill.
type DrillOrder struct {
	Kind string `json:"kind"`           // one of [DrillKinds]
	Node string `json:"node,omitempty"` // for a transfer, the name or ID of the successor; "" means the best candidate
	Back bool   `json:"back,omitempty"` // move the VIPs back afterwards
	// DryRun changes nothing. The response says who would take over from whom.
	DryRun bool `json:"dry_run,omitempty"`
}

// DrillLimit is the maximum duration of a drill. A switchover may wait for the
// operator's scripts and for the drain time.
const DrillLimit = 15 * time.Minute

// DrillKinds returns the kinds of drill, least disruptive first.
func DrillKinds() []string { return []string{"transfer", "check", "stop", "crash"} }

func (o DrillOrder) check() error {
	switch {
	case !slices.Contains(DrillKinds(), o.Kind):
		return UsageError("the kinds are "+strings.Join(DrillKinds(), ", "), "there is no drill %q", o.Kind)
	case o.Node != "" && o.Kind != "transfer":
		return UsageError("omit it, or run a transfer drill", "in a %s drill the cluster chooses the successor", o.Kind)
	}
	return checkName("the node", o.Node)
}

// Drill is a failover drill and its outcome.
type Drill struct {
	Term     uint64    `json:"term"` // in which From held; no other drill has the same term
	Kind     string    `json:"kind"`
	Time     time.Time `json:"time,omitzero"` // when the drill began
	By       string    `json:"by"`            // who requested it, and on which member
	From     string    `json:"from"`          // the name of the previous holder
	Foretold string    `json:"foretold"`      // the name of the predicted successor
	Why      string    `json:"why"`           // why that member

	// Over reports whether the drill has finished and the fields below are set.
	Over    bool        `json:"over"`
	To      string      `json:"to"`        // the name of the holder afterwards
	Failure string      `json:"failure"`   // why the drill failed; "" on success
	Back    string      `json:"back"`      // outcome of moving back; "" if not requested
	Outage  *Millis     `json:"outage_ms"` // longest outage that a probing member saw; nil if none could probe
	Unheld  *Millis     `json:"unheld_ms"` // time without a holder, from the history; nil if unknown
	Whole   Millis      `json:"whole_ms"`  // time from the start until all members were healthy again; 0 if unknown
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

// DrillView is the result of one member's probes of the service.
type DrillView struct {
	Host    string `json:"host"`
	Target  string `json:"target"`  // a URL; tcp://IP:PORT for a port
	Failure string `json:"failure"` // why the member could not probe; "" if it could
	Asked   int    `json:"asked"`
	Lost    int    `json:"lost"` // failed probes
	Outage  Millis `json:"outage_ms"`
	// Two says whether two hosts answered (a split brain): "yes", "no", or why
	// the member cannot tell.
	Two string `json:"two"`
}

// complete replaces nil slices with empty ones.
func (d Drill) complete() Drill {
	d.Steps = nonNil(d.Steps)
	d.Views = nonNil(d.Views)
	return d
}

func completeDrills(drills []Drill) []Drill {
	for i := range drills {
		drills[i] = drills[i].complete()
	}
	return nonNil(drills)
}
