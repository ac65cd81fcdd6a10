package castingvote

import (
	"strconv"

	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/raftio"
)

// This file makes a host of a pair remember that it was told of its removal. A host that was removed while it was off
// still has the log of a pair. Once restarted, it would take over as soon as its former peer is silent, and hold beside
// the real cluster. A host of a larger cluster needs no such record, since it has no quorum alone.
//
// The record is the Raft term in which the host was told, and counts only while the host is in that term. So it needs no
// erasing: a yield or a restore that undoes the removal brings a new leader, and `vipd recover` raises the term.

// keyRemovedIn is the key of that term on this host's disk.
const keyRemovedIn = "vipd/removed-in-term"

// storedTerm returns the Raft term on the disk, in decimal digits. A missing or damaged term counts as 0. The store
// panics on a damaged one, which the start of Raft reports.
func storedTerm(st *datadir.Store) string {
	var term uint64
	_ = raftio.Contain(func() (err error) {
		term, err = st.GetUint64([]byte(group.KeyTerm))
		return err
	})
	return strconv.FormatUint(term, 10)
}

// isRemovalStored reports whether this host was told of its removal in its present term.
func isRemovalStored(st *datadir.Store) bool {
	removedIn, _ := st.Get([]byte(keyRemovedIn)) // usually there is none
	return string(removedIn) == storedTerm(st)
}

// storeRemoval records that this host was told of its removal. The term is written as text.
func storeRemoval(st *datadir.Store) error {
	if isRemovalStored(st) {
		return nil
	}
	return st.TrySet([]byte(keyRemovedIn), []byte(storedTerm(st)))
}
