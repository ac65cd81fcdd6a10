package agent

import (
	"testing"

	"github.com/vipd/vipd/election/cluster"
)

func TestOvertimeOutlastsAGracePeriodButHoldsUpNoFence(t *testing.T) {
	s := State{Hook: Hook{Role: Master, Term: 7, Wanted: Master, WantedTerm: 7, Running: true}}
	if !s.allowsOvertime() {
		t.Error("the end of the lease alone ends the overtime")
	}
	s.Fencing.Unfenced = []cluster.Member{{Name: "vm2"}}
	if s.allowsOvertime() {
		t.Error("a fence waits for the overtime")
	}
}
