package election

import (
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/internal/group"
)

// A holder replays its log after `vipd restart`, while its service runs.
func TestHaltThatALaterEntryEndsDoesNotCountInAReplay(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 1, half)
		m := hosts[0].node.Maintenance()
		if err := errors.Join(m.SetHalted(t.Context(), true), m.SetHalted(t.Context(), false)); err != nil {
			t.Fatal(err)
		}
		for _, want := range []bool{true, false} {
			if err := m.SetHalted(t.Context(), want); err != nil {
				t.Fatal(err)
			}
			replay := &orders{group: &group.Group{Raft: m.group.Raft, Data: m.group.Data, Machine: cluster.NewMachine(nil)}}
			for index := uint64(1); index <= m.group.Raft.LastIndex(); index++ {
				var entry raft.Log
				if m.group.Data.GetLog(index, &entry) == nil && json.Valid(entry.Data) {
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
		haltAll(t, hosts)
	})
}

func TestAppointmentThatWasCancelledDoesNotReturnInAReplay(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 1, half)
		h := hosts[0]
		planned := cluster.Appointment{At: time.Now(), Node: "vm2"}
		if err := h.node.Appoint(t.Context(), planned); err != nil || h.node.Appointment().Node != "vm2" {
			t.Fatalf("got %+v, %v", h.node.Appointment(), err)
		}
		if err := errors.Join(h.node.group.Raft.Snapshot().Error(), h.node.Appoint(t.Context(), cluster.Appointment{}), h.halt()); err != nil {
			t.Fatal(err)
		}
		h.drive.slow(20 * time.Millisecond)
		h.start()
		await(t, "it leads", h.node.Leading)
		if a := h.node.Appointment(); !a.At.IsZero() {
			t.Errorf("the leader would carry out %+v", a)
		}
		haltAll(t, hosts)
	})
}
