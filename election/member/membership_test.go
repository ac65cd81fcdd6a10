package member

import (
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group/grouptest"
)

func TestStepsOfMembershipAreDetectApart(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		m := NewMembership(l.Group, l.Replicator, l.Peers, nil)
		m.last = l.Group.Now()
		began := time.Now()
		if err := m.awaitStepInterval(t.Context()); err != nil || time.Since(began) != grouptest.Detect {
			t.Errorf("the next step may follow after %s: %v", time.Since(began), err)
		}
	})
}

func TestRemovalThatAnEarlierLeaderHasBegunIsFinished(t *testing.T) {
	grouptest.Run(t, func(t *testing.T, l grouptest.Leader) {
		leaving := "2"
		l.Commit(t, cluster.Command{Member: &cluster.Member{ID: leaving, Name: "vm2"}}, cluster.Command{Leaving: &leaving})
		roster := NewRoster(NewMembership(l.Group, l.Replicator, l.Peers, nil), nil, nil)
		if err := roster.FinishRemovals(t.Context()); err != nil {
			t.Fatal(err)
		}
		if st := l.Group.Machine.State(); len(st.Members) != 1 || st.Leaving != "" || !slices.Contains(st.Removed, leaving) {
			t.Errorf("the members are %+v, leaving is %q, and removed are %q", st.Members, st.Leaving, st.Removed)
		}
	})
}
