package lease

import (
	"reflect"
	"strconv"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// This file lets the lease rules read the state of the local Raft instance. Raft needs its transport before it exists,
// and the transport needs Raft, so a [View] is created first and attached later.
//
// A configuration is Raft's list of members and their votes. As in Raft, the latest one in the log applies, even before
// it is committed. Raft keeps running, so two reads need not belong to the same term; a caller that needs that reads
// the term again afterwards.

// ownRaft is the protocol's view of the local Raft instance. Its methods do not
// block.
type ownRaft interface {
	Configuration() raft.Configuration // the latest, committed or not
	Term() uint64
}

// View gives the transport access to the local Raft instance. Until Raft has
// been constructed, it reports no members and term 0.
type View struct {
	raft  atomic.Pointer[raft.Raft]           // nil until Attach
	log   raft.LogStore                       // the log of that instance, readable before Attach
	queue reflect.Value                       // Raft's unexported channel for [View.CallAgain], of which only the length is read; set before raft
	known atomic.Pointer[cachedConfiguration] // the last result of Configuration; nil before the first
}

// cachedConfiguration is a configuration that Raft has reported.
type cachedConfiguration struct {
	// entry is the commit index before the query. The configuration is current while that is the last index of the log.
	entry         uint64
	configuration raft.Configuration
}

// NewView returns a view for a Raft instance that will use log.
func NewView(log raft.LogStore) *View { return &View{log: log} }

// Attach connects the view to r once it has been constructed.
func (v *View) Attach(r *raft.Raft) {
	v.queue = reflect.ValueOf(r).Elem().FieldByName("verifyCh")
	v.raft.Store(r)
}

// Configuration returns the latest configuration, committed or not. The caller
// must not modify it.
//
// Raft allocates on each query, and a leader queries on each acknowledgement.
// The result is therefore cached while the log ends with an entry that was
// committed before the query. Raft only removes later entries, and only to
// replace them, so a new configuration always comes with a later entry. A
// leader advances LastIndex before it applies that configuration. A follower
// does so afterwards, but handles no other RPC in between.
func (v *View) Configuration() raft.Configuration {
	r := v.raft.Load()
	if r == nil {
		return raft.Configuration{}
	}
	if k := v.known.Load(); k != nil && k.entry == r.LastIndex() {
		return k.configuration
	}
	// The last index would not do as the key: another leader can replace an uncommitted entry at the same index.
	k := &cachedConfiguration{entry: r.CommitIndex()}
	k.configuration = r.GetConfiguration().Configuration()
	v.known.Store(k)
	return k.configuration
}

// Voters returns the voters of the latest configuration.
func (v *View) Voters() []raft.ServerID { return Voters(v.Configuration()) }

// Voters returns the voters of a configuration.
func Voters(c raft.Configuration) []raft.ServerID {
	return appendVoters(make([]raft.ServerID, 0, len(c.Servers)), c)
}

func appendVoters(ids []raft.ServerID, c raft.Configuration) []raft.ServerID {
	for _, s := range c.Servers {
		if s.Suffrage == raft.Voter {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// Term returns the current term of raft.
func (v *View) Term() uint64 {
	if r := v.raft.Load(); r != nil {
		return r.CurrentTerm()
	}
	return 0
}

// Campaigning reports whether Raft is a candidate whose next term would be term. A candidate requests pre-votes for
// that term without entering it.
func (v *View) Campaigning(term uint64) bool {
	r := v.raft.Load()
	return r != nil && r.State() == raft.Candidate && r.CurrentTerm()+1 == term
}

// Leading reports whether Raft is the leader of term.
func (v *View) Leading(term uint64) bool {
	r := v.raft.Load()
	return r != nil && r.State() == raft.Leader && r.CurrentTerm() == term
}

// maxQueuedCalls is how many requests of [View.CallAgain] may wait for Raft. Their queue has room for 64, and also takes
// their results. If a hung write let it fill up, the goroutines that send the heartbeats would block on it.
const maxQueuedCalls = 8

// CallAgain makes Raft send each peer the next heartbeat as soon as the current
// one returns, rather than T/10 to T/5 later. It does nothing while Raft has not
// taken the earlier such requests, for example because a write hangs.
func (v *View) CallAgain() {
	if r := v.raft.Load(); r != nil && v.queue.Len() < maxQueuedCalls {
		r.VerifyLeader()
	}
}

// LastIndex returns the index of the last log entry. It ignores the snapshot, and is 0 for an empty log.
func (v *View) LastIndex() uint64 {
	last, _ := v.log.LastIndex() // Raft itself reports log errors
	return last
}

// Snapshot returns the last index and term of Raft's latest snapshot, or zeros
// if there is none. Raft exposes them only in its statistics.
func (v *View) Snapshot() (index, term uint64) {
	r := v.raft.Load()
	if r == nil {
		return 0, 0
	}
	stats := r.Stats()
	index, _ = strconv.ParseUint(stats["last_snapshot_index"], 10, 64)
	term, _ = strconv.ParseUint(stats["last_snapshot_term"], 10, 64)
	return index, term
}

// LastEntry returns the index and term of the last entry, in the log or the snapshot.
func (v *View) LastEntry() (index, term uint64) {
	index, term = v.Snapshot()
	if v.LastIndex() > index {
		var last raft.Log
		if v.log.GetLog(v.LastIndex(), &last) == nil {
			return last.Index, last.Term
		}
	}
	return index, term
}

// IsPast reports whether this member has a snapshot that includes the entry, or the entry and a later one. A snapshot that
// ends with that entry would then bring nothing new.
func (v *View) IsPast(index, term uint64) bool {
	snapshot, snapshotTerm := v.Snapshot()
	var e raft.Log
	isInstalled := snapshot > index || (snapshot == index && snapshotTerm == term)
	return isInstalled || (v.LastIndex() > index && v.log.GetLog(index, &e) == nil && e.Term == term)
}

// Forget deletes the log entries up to index, which the snapshot must cover. It
// blocks on a disk write.
func (v *View) Forget(index uint64) error {
	first, err := v.log.FirstIndex()
	if err != nil || first == 0 || first > index {
		return err
	}
	return v.log.DeleteRange(first, index)
}
