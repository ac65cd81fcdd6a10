package datadir

import (
	"hash/crc32"

	"github.com/hashicorp/raft"
)

// This file tells whether two Raft logs stem from the same history. Raft compares only the index and the term of
// entries. That is enough as long as each term has one leader that forgets nothing, but hosts that were restored from
// backups can fill the same term with other entries. So this comparison adds a checksum.

// LineageEntry identifies a log entry by more than Raft does.
type LineageEntry struct {
	Term uint64 `json:"t"`
	Sum  uint32 `json:"s"` // of its type and content
}

// LineageEntryOf identifies an entry of Raft's log.
func LineageEntryOf(e raft.Log) LineageEntry {
	return LineageEntry{Term: e.Term, Sum: crc32.Update(uint32(e.Type), crc32.IEEETable, e.Data)}
}

// LineageLog describes the newest entries of a member's log. It is sent to peers as JSON.
type LineageLog struct {
	Term    uint64         `json:"term"`    // the member's current term
	Last    uint64         `json:"last"`    // the index of the last entry, in the log or the snapshot
	Entries []LineageEntry `json:"entries"` // consecutive, and ending at Last
}

// Position is the index and term of an entry.
type Position struct{ Index, Term uint64 }

// at returns the entry with an index, and false if the description does not cover it.
func (l LineageLog) at(index uint64) (LineageEntry, bool) {
	if index > l.Last || l.Last-index >= uint64(len(l.Entries)) {
		return LineageEntry{}, false
	}
	return l.Entries[uint64(len(l.Entries))-1-(l.Last-index)], true
}

// Contradicts reports whether a follower's log and its snapshot cannot stem from the same history as the log of its
// leader, which was read after them. Without a restore that never happens (test/model/timelines.pml).
func (l LineageLog) Contradicts(leader LineageLog, snapshot Position) bool {
	if e, has := leader.at(snapshot.Index); (has && e.Term != snapshot.Term) || snapshot.Index > leader.Last {
		return true // a leader has all committed entries
	}
	if e, has := l.at(l.Last); has && e.Term == leader.Term && l.Last > leader.Last {
		return true // and all of its own term
	}
	// Entries of different terms at the end of the logs are normal, and Raft replaces them. So this goes back to the
	// last index with the same term, and expects equal entries only from there.
	matched := false
	for index := min(l.Last, leader.Last); ; index-- {
		own, inOwn := l.at(index)
		theirs, inTheirs := leader.at(index)
		if !inOwn || !inTheirs {
			return false
		}
		matched = matched || own.Term == theirs.Term
		if matched && own != theirs {
			return true // logs are equal up to the last index at which they have the same term
		}
	}
}
