package maintenance

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/group/grouptest"
)

// A holder replays its log after `vipd restart`, while its service runs.
func TestHaltThatALaterEntryEndsDoesNotCountInAReplay(t *testing.T) {
	t.Parallel()
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		m := New(l.Group, l.Replicator, l.Peers)
		m.Route(l.Router)
		if err := errors.Join(m.SetHalted(t.Context(), true), m.SetHalted(t.Context(), false)); err != nil {
			t.Fatal(err)
		}
		for _, want := range []bool{true, false} {
			if err := m.SetHalted(t.Context(), want); err != nil {
				t.Fatal(err)
			}
			replay := &Orders{group: &group.Group{Raft: l.Group.Raft, Data: l.Group.Data, Machine: cluster.NewMachine(nil)}}
			for index := uint64(1); index <= l.Group.Raft.LastIndex(); index++ {
				var entry raft.Log
				if l.Group.Data.GetLog(index, &entry) == nil && json.Valid(entry.Data) {
					replay.group.Machine.Apply(&entry)
				}
				if !want && replay.Halt() != nil {
					t.Errorf("the service counts as stopped after entry %d", index)
				}
			}
			if halted := replay.Halt() != nil; halted != want {
				t.Errorf("stopped: %t, want %t", halted, want)
			}
		}
	})
}
