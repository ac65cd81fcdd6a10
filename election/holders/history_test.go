package holders

import (
	"testing"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group/grouptest"
	"github.com/vipd/vipd/internal/diag"
)

type noPair struct{}

func (noPair) TakeoverReason(_, _ uint64) string { return "" }

func TestHolderOfATermIsRecordedOnce(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		h := New(l.Group, l.Replicator, l.Peers, noPair{})
		for _, term := range []uint64{2, 2, 5, 3} {
			if err := h.Record(t.Context(), term); err != nil {
				t.Fatal(err)
			}
		}
		history := l.Group.Machine.State().History
		if len(history) != 2 || history[0].ReasonCode != diag.ReasonFirstHolder || history[1].Term != 5 {
			t.Errorf("the history is %+v", history)
		}
	})
}

func TestHostRequestsOnlyItsOwnFencing(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		h := New(l.Group, l.Replicator, l.Peers, noPair{})
		h.Route(l.Router)
		if h.recordUnstopped(grouptest.CalledBy(t.Context(), "1"), cluster.Holder{ID: "2", Name: "vm2"}) == nil {
			t.Error("a host has requested the fencing of another")
		}
		if err := h.RequestFencing(t.Context()); err != nil {
			t.Fatal(err)
		}
		if unfenced := l.Group.Machine.State().Unfenced; len(unfenced) != 1 || unfenced[0].Name != "vm1" {
			t.Errorf("the next holder would fence %+v", unfenced)
		}
	})
}
