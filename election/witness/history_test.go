package witness

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
)

// history returns the entries from 2 to last, all of term 1. Those of different names differ.
func history(t *testing.T, name string, last uint64) (entries []*raft.Log) {
	t.Helper()
	for index := uint64(2); index <= last; index++ {
		entries = append(entries, command(t, index, cluster.Command{Freeze: &cluster.Freeze{By: fmt.Sprint(name, index)}}))
	}
	return entries
}

func TestWitnessKeepsOnlyALogThatFitsTheLeaders(t *testing.T) {
	const folded = maxEntries + 8
	for name, c := range map[string]struct {
		stored, own uint64 // the last entries of the witness and of the leader
		history     string // the leader's
		term        uint64 // the same
		kept        bool
	}{
		"the same entries":                {stored: 5, own: 5, history: "old", term: 2, kept: true},
		"the same snapshot":               {stored: folded, own: folded, history: "old", term: 2, kept: true},
		"entries that were not committed": {stored: 7, own: 5, history: "old", term: 2, kept: true},
		"other entries":                   {stored: 5, own: 5, history: "new", term: 2},
		"another snapshot":                {stored: folded, own: folded, history: "new", term: 2},
		"a longer snapshot":               {stored: folded, own: 5, history: "new", term: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, b, _, _ := newHosts(t)
				stored := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 1, PrevLogTerm: 1, Entries: history(t, "old", c.stored), LeaderCommitIndex: c.stored}
				if _, err := a.AppendEntries(stored); err != nil {
					t.Fatal(err)
				}
				if !b.Answers() {
					t.Fatal("the object cannot be read")
				}
				next := []*raft.Log{{Index: c.own + 1, Term: c.term, Type: raft.LogNoop}}
				own := datadir.LineageLog{Term: c.term, Last: c.own + 1}
				for _, e := range slices.Concat(history(t, c.history, c.own), next) {
					own.Entries = append(own.Entries, datadir.LineageEntryOf(*e))
				}
				b.OwnLog = func() datadir.LineageLog { return own }
				b.term.Store(c.term)
				resp, err := b.AppendEntries(&raft.AppendEntriesRequest{Term: c.term, PrevLogEntry: c.own, PrevLogTerm: 1, Entries: next})
				if err != nil || resp.Success != c.kept || (resp.LastLog > 0) != c.kept {
					t.Errorf("the answer is %+v, %v", resp, err)
				}
			})
		})
	}
}

func TestWitnessIsNotComparedWithTheLogOfADeposedLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, b, _, _ := newHosts(t)
		b.term.Store(2)
		b.OwnLog = func() datadir.LineageLog {
			b.term.Store(3)
			return datadir.LineageLog{Term: 2, Last: 1}
		}
		if b.hasDiverged(&object{Snapshot: snapshot{Index: 5, Term: 1}}, 2) {
			t.Error("the witness would lose committed entries")
		}
	})
}
