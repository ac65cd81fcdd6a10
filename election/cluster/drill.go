package cluster

import (
	"slices"
	"time"
)

// The kinds of drills.
const (
	DrillTransfer = "transfer" // an operator's switchover
	DrillStop     = "stop"     // vipd is stopped on the holder and restarted
	DrillCrash    = "crash"    // the holder stops communicating, as if it had crashed
	DrillCheck    = "check"    // a health check fails on the holder
)

// maxDrills is the number of drills kept in the replicated state.
const maxDrills = 10

// Drill is a failover test: the VIPs really move while other members probe the
// service.
type Drill struct {
	Term     uint64    `json:"term"` // the term in which From held; identifies the drill
	Kind     string    `json:"kind"`
	Time     time.Time `json:"time"`               // when the drill began, by the clock of From
	By       string    `json:"by,omitempty"`       // who requested it, and on which member
	From     string    `json:"from"`               // name of the previous holder
	Foretold string    `json:"foretold,omitempty"` // name of the predicted successor
	Why      string    `json:"why,omitempty"`      // the reason for that prediction

	// Over means that the drill has finished and the fields below are set.
	Over    bool          `json:"over,omitempty"`
	To      string        `json:"to,omitempty"`      // name of the new holder
	Failure string        `json:"failure,omitempty"` // why the drill failed; empty on success
	Back    string        `json:"back,omitempty"`    // result of the failback; empty if none was requested
	Whole   time.Duration `json:"whole,omitempty"`   // time until all members were healthy again; 0 if unknown
	Steps   []DrillStep   `json:"steps,omitempty"`
	Views   []DrillView   `json:"views,omitempty"`
}

// DrillStep is one thing that a host did in a drill, and how long it took.
type DrillStep struct {
	Host string        `json:"host"` // the name of the host
	What string        `json:"what"`
	Took time.Duration `json:"took"`
	Err  string        `json:"error,omitempty"`
}

// DrillView is one member's result of probing the service during a drill.
type DrillView struct {
	Host    string `json:"host"` // the name of the member
	Target  string `json:"target"`
	Failure string `json:"failure,omitempty"` // why the member could not probe; the other results are then unset

	Asked  int           `json:"asked,omitempty"`  // probes sent
	Lost   int           `json:"lost,omitempty"`   // probes that failed
	Outage time.Duration `json:"outage,omitempty"` // longest time without a successful probe; 0 if there was no outage

	// Two says whether two hosts answered (split brain): "yes", "no", or why the
	// member cannot tell.
	Two string `json:"two,omitempty"`
}

// Outage returns the longest outage that any member saw, and whether any member
// could probe the service.
func (d Drill) Outage() (longest time.Duration, known bool) {
	for _, v := range d.Views {
		if v.Failure == "" {
			longest = max(longest, v.Outage)
			known = true
		}
	}
	return longest, known
}

// causes reports whether d caused the change of holder c. before is the
// previous holder's term. If the holder fails while it prepares a drill's
// switchover, that is a real failure.
func (d Drill) causes(c Change, before uint64) bool {
	return d.Term == before && before != 0 && d.Failure == "" && c.Planned == (d.Kind != DrillCrash)
}

// withDrill adds or updates a drill.
func (s State) withDrill(d Drill) []Drill {
	others := slices.DeleteFunc(slices.Clone(s.Drills), func(o Drill) bool { return o.Term == d.Term })
	return lastOf(append(others, d), maxDrills)
}

// markDrill returns c, marked as a drill if the last drill caused it.
func (s State) markDrill(c Change, before uint64) Change {
	if n := len(s.Drills); n > 0 && s.Drills[n-1].causes(c, before) {
		c.Drill = s.Drills[n-1].Kind
		c.Asked = true
		c.Reason = "a drill: " + c.Reason
	}
	return c
}
