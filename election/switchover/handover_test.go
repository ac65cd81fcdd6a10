package switchover

import (
	"slices"
	"testing"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group/grouptest"
)

func TestHandOverOfAnEarlierTermGivesNothingUp(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		mover := New(l.Group, l.Replicator, l.Peers, nil, nil, nil)
		if mover.HandOver(t.Context(), cluster.Member{Name: "vm2"}, l.Group.Raft.CurrentTerm()-1) == nil {
			t.Error("the handover has succeeded")
		}
		if !l.Group.Leading() {
			t.Error("the leader has abdicated")
		}
	})
}

func TestConnectionsReachTheSuccessorInCallsOfLimitedSize(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		mover := New(l.Group, l.Replicator, l.Peers, nil, nil, nil)
		var sizes []int
		mover.Route(l.Router, Handlers{Inherit: func(c []cluster.Connection) { sizes = append(sizes, len(c)) }})
		to := cluster.Member{Name: l.Group.Name, Address: l.Group.Address.String()}
		if err := mover.Bequeath(t.Context(), to, make([]cluster.Connection, maxConnections+1)); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(sizes, []int{maxConnections, 1}) {
			t.Errorf("the calls had %v connections", sizes)
		}
	})
}
