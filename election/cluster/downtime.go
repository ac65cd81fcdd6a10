package cluster

import (
	"slices"
	"time"

	"github.com/vipd/vipd/internal/diag"
)

// Tenure says whether a host currently holds the VIPs, and in which term. If it
// does not, Why may give the reason.
type Tenure struct {
	Held    bool
	Term    uint64
	Started bool // the notify script has started the service
	Why     string
	// Up says that the service runs and passes its checks, and Failure why it has failed. Both are zero while it starts.
	Up      bool
	Failure string
	// Planned says that the service is not up because of an operator, or of a healthy holder's switchover. Why says which.
	Planned bool
	// Attached is zero unless the host has lost the clients' network unnoticed. It is then when it last had it for certain.
	Attached time.Time
}

// Accuracy is the precision of a downtime measurement. It is empty if there is
// none.
type Accuracy string

// Accuracies, from worst to best. Only About depends on a wall clock; the
// others compare durations.
const (
	AtLeast Accuracy = "at least" // since the new holder started; it knows nothing earlier
	About   Accuracy = "about"    // since a timestamp on disk, to the minute; all hosts were down
	AtMost  Accuracy = "at most"  // since the last contact with the previous holder, which may have held for up to T longer
	Exact   Accuracy = "exact"    // since the previous holder released the VIPs, by its own clock
)

// Betters reports whether a is more accurate than b. Unknown values from a
// newer version rank lowest.
func (a Accuracy) Betters(b Accuracy) bool {
	all := []Accuracy{"", AtLeast, About, AtMost, Exact}
	return slices.Index(all, a) > slices.Index(all, b)
}

// Measurement is one host's timing of the change of holder in a term. Zero
// fields are unknown.
type Measurement struct {
	Term     uint64        `json:"term"`
	Unheld   time.Duration `json:"unheld,omitempty"` // this field and the next five: see [Change]
	Measured Accuracy      `json:"measured,omitempty"`
	Started  time.Duration `json:"started,omitempty"`
	Stopping time.Duration `json:"stopping,omitempty"`
	Lost     string        `json:"lost,omitempty"`
	LostCode string        `json:"lost_code,omitempty"`

	// The term in which the measuring host previously held; 0 if it is the new
	// holder.
	After uint64 `json:"after,omitempty"`

	// The term's holder lost the VIPs and regained them at Time, within the same
	// term. Lost gives the reason.
	Again bool      `json:"again,omitempty"`
	Time  time.Time `json:"time,omitzero"`
}

// addsTo reports whether m adds information to c.
func (m Measurement) addsTo(c Change) bool {
	if m.Term != c.Term || c.Again {
		return false
	}
	addsStart := m.Started > 0 && c.Started == 0
	addsStop := m.Stopping > 0 && c.Stopping == 0
	addsReason := m.Lost != "" && c.Lost == ""
	return m.Measured.Betters(c.Measured) || addsStart || addsStop || addsReason
}

// Successor returns the first change after term whose new holder is known to
// have held, or the zero Change.
func (h History) Successor(term uint64) Change {
	i := slices.IndexFunc(h, func(c Change) bool { return c.Term > term && c.Measured != "" })
	if i < 0 {
		return Change{}
	}
	return h[i]
}

// Lacks reports whether m adds information to the history.
func (h History) Lacks(m Measurement) bool {
	if m.Again {
		last := h.Last()
		return len(h) > 0 && last.Term == m.Term && !(last.Again && last.Time.Equal(m.Time))
	}
	return h.find(m) >= 0
}

// find returns the index of the change that m adds to, or -1. It rejects a
// previous holder's measurement if another host held in between or the new
// holder has lost the VIPs since, which that host cannot know.
func (h History) find(m Measurement) int {
	i := slices.IndexFunc(h, m.addsTo)
	if i < 0 || m.After == 0 {
		return i
	}
	if slices.ContainsFunc(h[i:], func(c Change) bool { return c.Again && c.Term == m.Term }) {
		return -1
	}
	for _, c := range slices.Backward(h[:i]) {
		if c.Term == m.After {
			return i
		}
		if c.Measured != "" {
			return -1
		}
	}
	return -1
}

// withMeasurement returns s with m merged into the history.
func (s State) withMeasurement(m Measurement) State {
	if !s.History.Lacks(m) {
		return s
	}
	if m.Again {
		to := s.History.Last().To
		c := Change{
			Time: m.Time, From: to, To: to, Term: m.Term, Reason: Brief(m.Lost), ReasonCode: diag.ReasonRegained,
			Unheld: max(0, m.Unheld), Measured: Exact, Again: true,
		}
		s.Unheld += c.Unheld
		return s.appendHistory(c)
	}
	i := s.History.find(m)
	s.History = slices.Clone(s.History)
	c := &s.History[i]
	if m.Measured.Betters(c.Measured) {
		downtime := max(0, m.Unheld)
		s.Unheld += max(0, downtime-c.Unheld)
		c.Unheld = downtime
		c.Measured = m.Measured
	}
	if c.Started == 0 {
		c.Started = max(0, m.Started)
	}
	if c.Stopping == 0 {
		c.Stopping = max(0, m.Stopping)
	}
	if c.Lost == "" {
		c.Lost = Brief(m.Lost)
		c.LostCode = Brief(m.LostCode)
	}
	return s
}
