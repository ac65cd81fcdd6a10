package witness

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
)

// This file has the state of the witness, and the steps of a Raft follower on its log. They are plain computations on a
// copy; change.go makes them atomic by writing the copy back conditionally.
//
// The witness needs a log although it never holds the VIPs. It must refuse its vote to a host that lacks committed
// entries, and may be the only voter left that has them. Each write transfers the whole object, so the log is kept
// short by folding old entries into a snapshot.

// object is the witness's entire state. A version is immutable once it may have
// been shared.
type object struct {
	// Count is the number of writes. It never decreases, so a host that reads a lower one knows that the store has
	// rolled the object back.
	Count uint64        `json:"Count"`
	Term  uint64        `json:"Term"` // the highest Raft term that the witness has seen
	Vote  raft.ServerID `json:"Vote"` // the vote in Term; empty if none
	// Promised is the member whose lease may rest on the witness; empty if none. No other member may take the vote
	// before it has seen this version unchanged for as long as a promise lasts.
	Promised raft.ServerID `json:"Promised"`
	Snapshot snapshot      `json:"Snapshot"` // the log before Entries
	// Entries are consecutive, and begin at Snapshot.Index+1. [stored] encodes them.
	Entries []raft.Log `json:"-"`

	// Bound is the longest failure detection timeout that the last leader may use. A host with an outdated, shorter one
	// waits by this instead. A stored object may lack it.
	Bound time.Duration `json:"Bound,omitempty"`
}

// snapshot is the replicated state as of a log entry.
type snapshot struct {
	Index              uint64 `json:"Index"`              // index of that entry
	Term               uint64 `json:"Term"`               // term of that entry
	Configuration      []byte `json:"Configuration"`      // Raft's members as of that entry, in Raft's encoding
	ConfigurationIndex uint64 `json:"ConfigurationIndex"` // the index of the entry that set them
	State              []byte `json:"State"`              // a snapshot of [cluster.Machine]

	// Checksums identify the last entries up to Index, so that a leader can still tell whether they are of its own
	// history. A snapshot from a leader has none, and a stored object may lack them.
	Checksums []datadir.LineageEntry `json:"Checksums,omitempty"`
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

// behind reports whether a log that ends with this entry is more up to date than the witness's.
func (o *object) behind(index, term uint64) bool {
	i, t := o.last()
	return t < term || (t == term && i < index)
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
		// Clip makes append copy, since an earlier version of the object may share the array.
		o.Entries = append(slices.Clip(o.Entries[:e.Index-o.Snapshot.Index-1]), *e)
	}
}

// install replaces the log up to the last entry of a snapshot. Later entries stay only if the log has that entry (Raft,
// §7).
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

// configuration returns the latest members in the log, committed or not.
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
