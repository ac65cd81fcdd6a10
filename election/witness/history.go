package witness

import (
	"slices"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/datadir"
)

// This file detects that the witness's log belongs to another history than the leader's (Rule "one history",
// test/model/timelines.pml).
//
// Raft takes two entries with the same index and term for the same entry. But hosts that were restored from backups can
// use a term again of which the witness has other entries, and the witness would then acknowledge entries that it
// lacks. So a leader compares checksums of the two logs until it has written to the witness's log, and empties the
// witness's log if the two contradict each other.

// keptChecksums is how many of a snapshot's last entries can still be compared.
const keptChecksums = 8

// hasDiverged reports whether the log of o contradicts that of this host as the leader of term.
func (v *Voter) hasDiverged(o *object, term uint64) bool {
	if v.OwnLog == nil || v.compared.Load() == term {
		return false
	}
	own := v.OwnLog()
	if v.Raft.Term() != term { // another leader may have changed this host's log
		return false
	}
	return o.describe().Contradicts(own, datadir.Position{Index: o.Snapshot.Index, Term: o.Snapshot.Term})
}

// describe returns the entries of the log that can be compared.
func (o *object) describe() datadir.LineageLog {
	last, _ := o.last()
	return datadir.LineageLog{Term: o.Term, Last: last, Entries: o.Snapshot.checksumsWith(o.Entries)}
}

// checksumsWith returns the checksums of the snapshot, and then those of the entries that follow it.
func (s snapshot) checksumsWith(entries []raft.Log) []datadir.LineageEntry {
	sums := slices.Clone(s.Checksums)
	for _, e := range entries {
		sums = append(sums, datadir.LineageEntryOf(e))
	}
	return sums
}

// isRefutedBy reports whether a leader's entry shows that the snapshot is of a history which the hosts have lost in a
// restore. In one history, terms never fall.
func (o *object) isRefutedBy(index, term uint64) bool {
	return index <= o.Snapshot.Index && term > o.Snapshot.Term
}

// isRefutedByCall reports whether any entry that a leader's call names refutes the snapshot.
func (o *object) isRefutedByCall(args *raft.AppendEntriesRequest) bool {
	refutes := func(e *raft.Log) bool { return o.isRefutedBy(e.Index, e.Term) }
	return o.isRefutedBy(args.PrevLogEntry, args.PrevLogTerm) || slices.ContainsFunc(args.Entries, refutes)
}

// forget empties the log, which the leader then sends again. The term, the vote and the promise stay.
func (o *object) forget() {
	o.Snapshot = snapshot{}
	o.Entries = nil
}
