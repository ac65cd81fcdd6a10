package control

import (
	"fmt"
	"strings"
	"time"
)

// The states of a member towards the witness in a store.
const (
	WitnessCalm     = "calm"     // the other hosts answer: this member writes nothing, and needs no store to hold
	WitnessDegraded = "degraded" // this member renews its lease in the store, because too few hosts answer
)

// Witness is the witness in a store, as one member sees it.
type Witness struct {
	URL      string    `json:"url"`    // of the store
	Object   string    `json:"object"` // its name in the store
	Voter    bool      `json:"voter"`  // false until the witness has the log
	State    string    `json:"state"`  // one of the Witness constants
	Since    time.Time `json:"since,omitzero"`
	Contact  *Millis   `json:"contact_ms"` // since the store last answered this member; nil: never yet
	Write    Millis    `json:"write_ms"`   // 99 of 100 writes of this member took no longer; 0: no write yet
	Promised string    `json:"promised"`   // the member to which the vote is promised; "" while all is calm
	Counter  uint64    `json:"counter"`    // of writes, in the newest version that this member has seen; never goes back
	Behind   uint64    `json:"behind"`     // entries of the log that the witness lacks; only the leader knows
	Size     int       `json:"size"`       // of the object, in bytes
	Trouble  string    `json:"trouble"`    // why the last call to the store failed; "" after a success
	Lost     bool      `json:"lost"`       // the object is gone or was set back, and the witness must be replaced
}

// WitnessView is what one member says of the witness in a store.
type WitnessView struct {
	Name    string `json:"name"`    // of the member
	Missing string `json:"missing"` // why the member does not say anything; "" if it does
	Witness
}

// WitnessPlace is an order to keep a witness in a store.
type WitnessPlace struct {
	URL string `json:"url"`
}

func (w WitnessPlace) check() error {
	if w.URL == "" {
		return UsageError("", "a witness needs the URL of a store")
	}
	if strings.ContainsFunc(w.URL, odd) || len(w.URL) > maxURL {
		return UsageError("", "the store's URL is too long or contains invalid characters")
	}
	return nil
}

// maxURL is the greatest length of the URL of a store, in bytes.
const maxURL = 1000

// Slow returns for how long the holder is silent when the other hosts are lost, because a write to the
// store takes too long for detect; 0 if the lease goes on. The holder begins to write when 3/8 of
// detect have passed, and its lease ends when 6/8 have passed.
func (w Witness) Slow(detect Millis) Millis { return max(0, w.Write-detect*3/8) }

// witnessFindings says what is wrong with the witness in a store, as far as this host sees it.
func (s Status) witnessFindings() []string {
	w := s.Cluster.Witness
	if w == nil {
		return nil
	}
	switch needed := w.State == WitnessDegraded || s.leader() == nil; {
	case w.Lost && needed:
		return []string{fmt.Sprintf("THE WITNESS IS LOST, and too few other hosts answer: nobody can hold the addresses until another host is back; then type `vipd witness remove` and `vipd witness add '%s'`", w.URL)}
	case w.Lost:
		return []string{fmt.Sprintf("THE WITNESS IS LOST: its object was deleted or set back; while all hosts are up, type `vipd witness remove` and `vipd witness add '%s'`", w.URL)}
	case w.Trouble != "" && needed:
		return []string{fmt.Sprintf("this host can't use the store of the witness, and too few other hosts answer: nobody can hold the addresses until one of the two is mended: %s", w.Trouble)}
	case w.Trouble != "":
		return []string{fmt.Sprintf("this host can't use the store of the witness: the addresses stay where they are, but if another host is lost now, nobody may hold them: %s", w.Trouble)}
	case w.State == WitnessDegraded && s.Lease.Held:
		return []string{fmt.Sprintf("since %s this host holds with the vote of the witness: if the store is lost as well, nobody holds the addresses; bring the other host back", s.clock(w.Since))}
	}
	return nil
}

// rival says that the witness has promised its vote to a member that this host does not hear; "" if it has
// not.
func (s Status) rival() string {
	w := s.Cluster.Witness
	if w == nil || w.Trouble != "" || w.Promised == "" || w.Promised == s.Node.Name {
		return ""
	}
	lasts := max(Millis(10*time.Second), 2*s.Cluster.Detect) // see lease.StoredDetect
	return fmt.Sprintf("this host does not hear %[1]s, to which the witness has promised its vote: either %[1]s holds the addresses, or %[1]s is lost, and this host can take over %s later",
		w.Promised, Span(lasts.Duration()))
}

// witnessHealth says in a word for people whether the witness in a store is of use to this host.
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
