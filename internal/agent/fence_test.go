package agent

import (
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// TestLateAnswersAboutFencing has answers to which the scenarios come by chance only.
func TestLateAnswersAboutFencing(t *testing.T) {
	old := cluster.Member{Name: "vm9"}
	s := State{Lease: Lease{Term: 7, Leading: true}, Fencing: Fencing{Claimed: 7, Unfenced: []cluster.Member{old}, Target: old, Running: true}}
	after, actions := Step(s, Fenced{Term: 7}, time.Now())
	if !slices.ContainsFunc(actions, func(a Action) bool {
		x, is := a.(RecordFenced)
		return is && x.Previous.Name == old.Name
	}) ||
		len(after.Fencing.Unfenced) != 0 {
		t.Errorf("a fence that has outlasted the lease is not recorded: %v", actions)
	}
	s.Lease.Held, s.Fencing.Unfenced = true, nil // the old holder is fenced already
	if after, _ := Step(s, Claimed{Term: 7, Dirty: []dirty.Suspect{{Identity: identityOf(old)}}}, time.Now()); len(after.Fencing.Unfenced) != 0 {
		t.Error("a second answer for the same term brings back a host that is fenced already")
	}
}
