package control

import (
	"strings"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/display"
)

// The modes in which a member uses the object-store witness.
const (
	WitnessCalm     = "calm"     // normal: the other hosts respond, so this member writes nothing and does not depend on the store
	WitnessDegraded = "degraded" // too few hosts respond, so this member renews its lease in the store
)

// Witness is one member's view of the object-store witness.
type Witness struct {
	URL      string    `json:"url"`    // of the store
	Object   string    `json:"object"` // its name in the store
	Voter    bool      `json:"voter"`  // false until the witness has the log
	State    string    `json:"state"`  // one of the Witness constants
	Since    time.Time `json:"since,omitzero"`
	Contact  *Millis   `json:"contact_ms"` // time since the store last responded to this member; nil if it never has
	Write    Millis    `json:"write_ms"`   // 99th percentile of this member's write latency; 0 before the first write
	Promised string    `json:"promised"`   // the member to which the vote is promised; "" in normal mode
	Counter  uint64    `json:"counter"`    // write counter in the latest version that this member has seen; never decreases
	Behind   uint64    `json:"behind"`     // entries of the log that the witness lacks; only the leader knows
	Size     int       `json:"size"`       // of the object, in bytes
	Trouble  string    `json:"trouble"`    // why the last call to the store failed; "" after a success
	Lost     bool      `json:"lost"`       // the object was deleted or rolled back, and the witness must be replaced
}

// WitnessView is a member's name and its view of the object-store witness.
type WitnessView struct {
	Name    string `json:"name"`    // of the member
	Missing string `json:"missing"` // why the member's view is unavailable; "" if it is included
	Witness
}

// WitnessPlace is a request to add a witness in the object store at URL.
type WitnessPlace struct {
	URL string `json:"url"`
}

func (w WitnessPlace) check() error {
	if w.URL == "" {
		return UsageError("", "a witness needs the URL of a store")
	}
	if strings.ContainsFunc(w.URL, isInvalidRune) || len(w.URL) > maxURL {
		return UsageError("", "the store's URL is too long or contains invalid characters")
	}
	return nil
}

// maxURL is the maximum length of a store's URL, in bytes.
const maxURL = 1000

// Slow returns the downtime that the store's write latency causes when the
// other hosts fail, or 0 if the lease would be renewed in time. The holder
// starts to write after 3/8 of detect, and its lease expires after 6/8.
func (w Witness) Slow(detect Millis) Millis { return max(0, w.Write-detect*3/8) }

// witnessFindings says what is wrong with the witness in a store, as far as this host sees it.
func (s Status) witnessFindings() []Diagnostic {
	w := s.Cluster.Witness
	if w == nil {
		return nil
	}
	switch needed := w.State == WitnessDegraded || s.leader() == nil; {
	case w.Lost:
		return []Diagnostic{diag.WitnessLost(w.URL, needed)}
	case w.Trouble != "":
		return []Diagnostic{diag.WitnessUnusable(s.Node.Name, w.Trouble, needed)}
	case w.State == WitnessDegraded && s.Lease.Held:
		return []Diagnostic{diag.WitnessNeeded(s.inZone(w.Since))}
	}
	return nil
}

// noLeaderFinding says that this host knows no leader, and whether the witness's vote is promised to a member
// that this host cannot reach.
func (s Status) noLeaderFinding() Diagnostic {
	if s.Cluster.Paired() {
		return diag.NoLeaderInPair(s.peer())
	}
	w := s.Cluster.Witness
	if w == nil || w.Trouble != "" || w.Promised == "" || w.Promised == s.Node.Name {
		return diag.NoLeader()
	}
	lasts := max(Millis(10*time.Second), 2*s.Cluster.Detect) // see lease.StoredDetect
	return diag.VotePromised(w.Promised, display.Span(lasts.Duration()))
}

// witnessHealth returns the object-store witness's health, as seen by this
// host, in one word.
func (s Status) witnessHealth() string {
	switch w := s.Cluster.Witness; {
	case w == nil:
		return "?"
	case w.Lost:
		return "LOST"
	case w.Trouble != "":
		return "UNREACHABLE"
	}
	return "healthy"
}
