package witness

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/internal/lineage"
	"github.com/vipd/vipd/election/lease"
)

// object is the witness's entire state. A version is immutable once it may have
// been shared.
type object struct {
	Count    uint64        `json:"Count"`    // number of writes; never decreases
	Term     uint64        `json:"Term"`     // Raft term
	Vote     raft.ServerID `json:"Vote"`     // the vote in Term; empty if none
	Promised raft.ServerID `json:"Promised"` // the member that the vote is promised to; empty if none
	Snapshot snapshot      `json:"Snapshot"` // the log before Entries
	Entries  []raft.Log    `json:"-"`        // see [stored]

	// Bound is that of the last leader, for a host with an outdated detect. Earlier releases drop it.
	Bound time.Duration `json:"Bound,omitempty"`
}

// snapshot is the replicated state as of a log entry.
type snapshot struct {
	Index              uint64 `json:"Index"`         // index of that entry
	Term               uint64 `json:"Term"`          // term of that entry
	Configuration      []byte `json:"Configuration"` // Raft configuration
	ConfigurationIndex uint64 `json:"ConfigurationIndex"`
	State              []byte `json:"State"`

	// Checksums identify the last entries up to Index, see history.go. A snapshot from a leader has none, and earlier
	// releases drop them.
	Checksums []lineage.Entry `json:"Checksums,omitempty"`
}

// last returns the index and term of the last entry.
func (o *object) last() (index, term uint64) {
	if n := len(o.Entries); n > 0 {
		return o.Entries[n-1].Index, o.Entries[n-1].Term
	}
	return o.Snapshot.Index, o.Snapshot.Term
}

// ahead reports whether the log is more up to date than one with the given last
// entry (Raft, §5.4.1).
func (o *object) ahead(index, term uint64) bool {
	i, t := o.last()
	return t > term || (t == term && i > index)
}

// matches reports whether the log agrees with that of a leader that has this
// entry. The snapshot's entries are committed, so every leader has them.
func (o *object) matches(index, term uint64) bool {
	if index <= o.Snapshot.Index {
		return true
	}
	i := index - o.Snapshot.Index - 1
	return i < uint64(len(o.Entries)) && o.Entries[i].Term == term
}

// adoptTerm adopts a leader's or candidate's term if it is newer.
func (o *object) adoptTerm(term uint64) {
	if term > o.Term {
		o.Term = term
		o.Vote = ""
	}
}

// append appends a leader's entries, whose predecessor must match, and deletes
// conflicting ones (Raft, figure 2).
func (o *object) append(entries []*raft.Log) {
	for _, e := range entries {
		if e.Index <= o.Snapshot.Index || o.matches(e.Index, e.Term) {
			continue
		}
		o.Entries = append(slices.Clip(o.Entries[:e.Index-o.Snapshot.Index-1]), *e)
	}
}

// install replaces the log up to the last entry of a snapshot.
func (o *object) install(s snapshot) {
	if o.isRefutedBy(s.Index, s.Term) {
		o.forget()
	}
	switch rest := s.Index - o.Snapshot.Index; {
	case s.Index <= o.Snapshot.Index:
		return
	case rest <= uint64(len(o.Entries)) && o.matches(s.Index, s.Term):
		o.Entries = o.Entries[rest:]
	default:
		o.Entries = nil
	}
	o.Snapshot = s
}

// maxEntries is how many entries the object keeps. A member that lags further
// gets the snapshot.
const maxEntries = 32

// compact folds the committed entries into the snapshot if there are too many.
// If the snapshot is unreadable, the entries stay.
func (o *object) compact(committed uint64) {
	if len(o.Entries) <= maxEntries || committed <= o.Snapshot.Index {
		return
	}
	s := o.Snapshot
	some := o.Entries[:min(committed-o.Snapshot.Index, uint64(len(o.Entries)))]
	state, err := cluster.Fold(s.State, some)
	if err != nil {
		return
	}
	for _, e := range some {
		s.Index = e.Index
		s.Term = e.Term
		if e.Type == raft.LogConfiguration {
			s.Configuration = e.Data
			s.ConfigurationIndex = e.Index
		}
	}
	s.State = state
	sums := s.checksumsWith(some)
	s.Checksums = sums[max(len(sums)-keptChecksums, 0):]
	o.install(s)
}

// hasMember reports whether id is in the log's latest configuration. It need not be
// a voter there: only voters request votes, so the entry that promotes it
// exists and has just not arrived.
func (o *object) hasMember(id raft.ServerID) bool {
	return slices.ContainsFunc(o.configuration().Servers, func(s raft.Server) bool { return s.ID == id })
}

// isQuorum reports whether a and b form a quorum in the log's latest
// configuration.
func (o *object) isQuorum(a, b raft.ServerID) bool {
	voters := lease.Voters(o.configuration())
	rest := slices.DeleteFunc(slices.Clone(voters), func(id raft.ServerID) bool { return id == a || id == b })
	return len(rest) < len(voters)-len(voters)/2
}

func (o *object) configuration() raft.Configuration {
	encoded := o.Snapshot.Configuration
	for _, e := range o.Entries {
		if e.Type == raft.LogConfiguration {
			encoded = e.Data
		}
	}
	if len(encoded) == 0 {
		return raft.Configuration{}
	}
	return raft.DecodeConfiguration(encoded)
}
