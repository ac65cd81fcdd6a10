package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/wait"
)

// historySize is the number of changes of holder kept in full detail.
const historySize = 100

// History lists the recent changes of holder, oldest first.
type History []Change

// Last returns the newest change; the zero Change if there is none.
func (h History) Last() Change {
	if len(h) == 0 {
		return Change{}
	}
	return h[len(h)-1]
}

// Change is one change of holder: a failover or a switchover.
type Change struct {
	Time   time.Time `json:"time"` // by the new holder's clock; for display, never for calculations
	From   string    `json:"from,omitempty"`
	To     string    `json:"to"`
	Term   uint64    `json:"term"`
	Reason string    `json:"reason"`
	// The codes of Reason and Lost; stored entries may lack them. See package diag.
	ReasonCode string `json:"reason_code,omitempty"`
	LostCode   string `json:"lost_code,omitempty"`

	// How long the previous holder held, as seen by the new one; 0 if unknown.
	Lasted time.Duration `json:"lasted,omitempty"`

	// Downtime: how long there was no holder before To. Measured is its accuracy.
	Unheld   time.Duration `json:"unheld,omitempty"`
	Measured Accuracy      `json:"measured,omitempty"`
	// How long To's notify script then took to start the service; 0 if unknown or
	// if the service was already running.
	Started time.Duration `json:"started,omitempty"`
	// How long From's notify script had been stopping the service when From
	// released the VIPs; 0 if unknown or if the service was not stopped first.
	Stopping time.Duration `json:"stopping,omitempty"`
	Lost     string        `json:"lost,omitempty"` // why From lost its lease, if it reported that

	// The lease did not move: To lost the VIPs for Unheld and then regained them.
	Again bool `json:"again,omitempty"`

	Planned bool `json:"planned,omitempty"` // the previous holder initiated a switchover
	Asked   bool `json:"asked,omitempty"`   // an operator requested the change
	Cloud   bool `json:"cloud,omitempty"`   // the cloud was about to interrupt the previous holder

	Drill string `json:"drill,omitempty"` // the kind of drill that caused the change, if any

	// After a takeover in a pair: how long both hosts held, and the commands on the other host that were lost.
	Overlap time.Duration `json:"overlap,omitempty"`
	Undone  string        `json:"undone,omitempty"` // such as "freeze, service stop"
	Healed  time.Time     `json:"healed,omitzero"`  // when that host reported them

	// Tracked says that the new holder reports when its service is up. Otherwise its run is derived from this change.
	Tracked bool `json:"tracked,omitempty"`
}

// Why returns a self-contained explanation of the change. The reason that a
// holder gives for a switchover does not include its name, so Why adds it.
func (c Change) Why() string {
	switch {
	case c.Asked, !c.Planned, c.From == "":
		return c.Reason
	case c.From == c.To:
		return fmt.Sprintf("%s wanted to hand over (%s), and nobody took over", c.From, c.Reason)
	}
	return c.From + " handed over: " + c.Reason
}

// Changes counts changes of holder by cause.
type Changes struct {
	Operator int `json:"operator,omitempty"` // an operator requested a switchover or stopped the holder
	Cloud    int `json:"cloud,omitempty"`    // the cloud was about to interrupt the holder
	Holder   int `json:"holder,omitempty"`   // the holder was unhealthy or ineligible, or was preempted
	Loss     int `json:"loss,omitempty"`     // the holder failed
}

// Since counts the changes after term.
func (h History) Since(term uint64) (n Changes) {
	for _, c := range h {
		if c.Term > term {
			n = n.Plus(c.cause())
		}
	}
	return n
}

// cause returns c as a count of one under its cause. Neither the first holder
// nor a holder that regains the VIPs counts as a change.
func (c Change) cause() Changes {
	switch {
	case c.From == "", c.Again:
		return Changes{}
	case c.Asked:
		return Changes{Operator: 1}
	case c.Cloud:
		return Changes{Cloud: 1}
	case c.Planned:
		return Changes{Holder: 1}
	}
	return Changes{Loss: 1}
}

// Plus returns the sum.
func (n Changes) Plus(m Changes) Changes {
	return Changes{n.Operator + m.Operator, n.Cloud + m.Cloud, n.Holder + m.Holder, n.Loss + m.Loss}
}

// Cause says who initiated a switchover: the holder itself, an operator or the
// cloud.
type Cause string

// The causes.
const (
	ByItself   Cause = ""         // the holder was unhealthy or ineligible, or was preempted
	ByOperator Cause = "operator" // an operator requested it or stopped the holder
	ByCloud    Cause = "cloud"    // the cloud is about to interrupt the holder
	ByRecovery Cause = "recovery" // no switchover: the cluster was recovered from a loss of quorum
)

// code returns the code of the reason for a change with this cause.
func (c Cause) code() string {
	switch c {
	case ByItself:
		return diag.ReasonHolder
	case ByOperator:
		return diag.ReasonOperator
	case ByCloud:
		return diag.ReasonCloud
	case ByRecovery:
		return diag.ReasonRecovery
	}
	return diag.ReasonUnknown // a cause that this version does not know
}

const (
	flapThreshold = 5 * time.Minute // losing the lease within this time counts as flapping
	firstHoldDown = time.Minute     // after the second flap; doubles with each further one
	maxHoldDown   = time.Hour
)

// HoldDown returns how much longer a member must not preempt because it
// flapped, that is, lost the lease soon after acquiring it. The first flap is
// free. The hold-down starts at 1 min after the second, and doubles with each consecutive flap, up to 1 h.
// Switchovers requested by an operator do not count, and [Member.Preempts] has an exception. since is the age of the
// last change in h. Timestamps are not compared, because a host's clock may be
// years off.
func (h History) HoldDown(name string, since time.Duration) time.Duration {
	// last is the age of the newest flap, and before that of the one visited
	// last.
	var last, before time.Duration
	flaps := 0
	ago := since
	for i := len(h) - 2; i >= 0; i-- {
		got := h[i]
		lost := h[i+1]
		if got.To == name && lost.To != name && !lost.Asked {
			if lost.Lasted == 0 || lost.Lasted >= flapThreshold || (flaps > 0 && ago-before > 2*maxHoldDown) {
				break
			}
			before = ago
			if flaps == 0 {
				last = ago
			}
			flaps++
		}
		ago += lost.Lasted
	}
	if flaps < 2 {
		return 0
	}
	return max(0, wait.Backoff(flaps-2, firstHoldDown, maxHoldDown)-last)
}

// After returns the changes after a term.
func (h History) After(term uint64) History {
	if i := slices.IndexFunc(h, func(c Change) bool { return c.Term > term }); i >= 0 {
		return h[i:]
	}
	return nil
}
