package cluster

import (
	"fmt"
	"strings"
	"testing"
)

// equals returns a status in which vm1 leads three healthy standbys of one priority.
func equals() Status {
	var s Status
	for _, name := range []string{"vm1", "vm2", "vm3", "vm4"} {
		s.Members = append(s.Members, MemberStatus{ID: "id of " + name, Name: name, Able: true, Healthy: true, Voter: true})
	}
	s.Leader = s.Members[0].Member
	return s
}

func TestRankedFollowsTheLeadersChoiceAndItsAddresses(t *testing.T) {
	s := equals()
	s.Leader.Successor, s.Leader.Addresses, s.Members[1].Addresses = "id of vm4", []string{"10.0.0.9/32"}, []string{"10.0.0.8/32"}
	var names []string
	for _, m := range s.Ranked() {
		names = append(names, m.Name)
	}
	if got := strings.Join(names, " "); got != "vm4 vm1 vm3 vm2" || s.Members[0].Name != "vm1" {
		t.Errorf("got %s, and the status begins with %s", got, s.Members[0].Name)
	}
}

func TestMemberThatCannotServeTakesNothingVoluntarily(t *testing.T) {
	s := equals()
	s.Members[1].NoService, s.Members[1].Priority = "no access", 200
	for target, want := range map[string]string{"": "<nil>", "vm3": "<nil>", "vm9": "<nil>", "vm2": "vm2 would not", "id of vm2": "no access"} {
		if err := s.CheckVoluntary(target); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("to %q: got %v, want %s", target, err, want)
		}
	}
	if s.Members[1].Preempts(s.Leader, false) {
		t.Error("it preempts")
	}
	s.Members[2].NoService, s.Members[3].Healthy = "no access", false
	if err := s.CheckVoluntary(""); err == nil {
		t.Error("no healthy standby can serve, and a switchover to the best is allowed")
	}
}
