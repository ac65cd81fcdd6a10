package cluster

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

const defaultDetect = 500 * time.Millisecond

func TestStatusSaysWhyEachMemberHoldsOrDoesNot(t *testing.T) {
	now := time.Date(2026, 11, 27, 12, 0, 0, 0, time.UTC)
	member := func(name string, change func(*MemberStatus)) MemberStatus {
		m := MemberStatus{ID: name, Name: name, Able: true, Healthy: true, Voter: true}
		change(&m)
		return m
	}
	s := Status{Detect: defaultDetect, Members: []MemberStatus{
		member("vm1", func(*MemberStatus) {}),
		member("vm2", func(m *MemberStatus) { m.Priority = 90 }),
		member("vm3", func(*MemberStatus) {}),
		member("vm4", func(m *MemberStatus) { m.Priority = 150 }),
		member("vm5", func(m *MemberStatus) { m.Priority, m.Preempt, m.HoldDown = 150, true, now.Add(time.Minute) }),
		member("vm6", func(m *MemberStatus) { m.Witness, m.Able, m.Healthy = true, false, false }),
		member("vm7", func(m *MemberStatus) { m.Paused, m.Able, m.Healthy = true, false, false }),
		member("vm8", func(m *MemberStatus) { m.Healthy, m.Reason = false, "web: exit status 1" }),
		member("vm9", func(m *MemberStatus) { m.Able, m.Healthy, m.Reason = false, false, "the gate is not armed" }),
		member("vm10", func(m *MemberStatus) { m.Voter = false }),
		member("vm11", func(m *MemberStatus) { m.Contact = time.Minute }),
		member("vm12", func(m *MemberStatus) { m.Priority, m.Preempt, m.Cloud.Interrupts = 150, true, true }),
	}}
	s.Leader = s.Members[0].Member
	s.Holding = &Holding{Held: true}
	s.Explain(now)
	got := ""
	for _, m := range s.Members {
		got += m.Name + ": " + m.Why + "\n"
	}
	want := `vm1: holds (priority 100; vm4 has 150)
vm2: ready; priority 90, vm1 has 100
vm3: ready; the same priority as vm1
vm4: ready and preferred (priority 150), and does not preempt: takes over when the holder fails
vm5: ready and preferred (priority 150): takes over by itself, after its hold-down
vm6: a witness, which votes and never holds
vm7: paused by an operator
vm8: unhealthy: web: exit status 1
vm9: ineligible: the gate is not armed
vm10: has no vote yet
vm11: unreachable for more than 500ms
vm12: ready, and the last choice: its cloud is about to interrupt it
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

func TestStatusSaysWhyTheLeaderHoldsOrDoesNot(t *testing.T) {
	moved := Change{From: "vm2", To: "vm1"}
	because := func(reason string, change func(*Change)) func(*Status) {
		return func(s *Status) {
			c := moved
			c.Reason = reason
			change(&c)
			s.History = append(s.History, c)
		}
	}
	unhealthy := func(s *Status) { s.Members[0].Healthy, s.Members[0].Reason = false, "appsvc: exit status 1" }
	paused := func(s *Status) { s.Members[0].Healthy, s.Members[0].Paused = false, true }
	alone := func(s *Status) { s.Members[1].Healthy = false }
	frozen := func(s *Status) { s.Frozen = &Freeze{} }
	better := func(s *Status) { s.Members[1].Priority = 150 }
	tests := map[string]struct {
		changes []func(*Status)
		want    string
	}{
		"an operator wanted it": {
			[]func(*Status){because("asked for by an operator", func(c *Change) { c.Planned, c.Asked = true, true }), better},
			"holds: asked for by an operator (priority 100; vm2 has 150)",
		},
		"another was lost": {
			[]func(*Status){because("vm2 was unreachable for 500ms", func(*Change) {})},
			"holds: vm2 was unreachable for 500ms (priority 100)",
		},
		"the first": {[]func(*Status){because("the first holder", func(c *Change) { c.From = "" })}, "holds: the first holder (priority 100)"},
		"another was unhealthy": {
			[]func(*Status){because("web: exit status 1", func(c *Change) { c.Planned = true })},
			"holds: vm2 handed over (priority 100)",
		},
		"not in the history yet":        {[]func(*Status){func(s *Status) { s.History = []Change{{To: "vm2"}} }}, "holds (priority 100)"},
		"unhealthy and alone":           {[]func(*Status){unhealthy, alone}, "holds although unhealthy (appsvc: exit status 1): no other host is healthy"},
		"unhealthy and frozen":          {[]func(*Status){unhealthy, frozen}, "holds although unhealthy (appsvc: exit status 1): the cluster is frozen"},
		"unhealthy, another is healthy": {[]func(*Status){unhealthy}, "holds although unhealthy (appsvc: exit status 1): it is about to hand over"},
		"paused and alone":              {[]func(*Status){paused, alone}, "holds although paused: no other host can take over"},
		"paused and frozen":             {[]func(*Status){paused, frozen}, "holds although paused: the cluster is frozen"},
		"without a lease":               {[]func(*Status){func(s *Status) { s.Holding = &Holding{} }}, "leads, and does not hold yet"},
		"cut off from it":               {[]func(*Status){func(s *Status) { s.Holding = nil }}, "leads, and does not say whether it holds"},
		"unable": {
			[]func(*Status){unhealthy, func(s *Status) { s.Members[0].Able = false }},
			"leads, and does not hold: ineligible: appsvc: exit status 1",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := Status{Detect: defaultDetect}
			for _, name := range []string{"vm1", "vm2"} {
				s.Members = append(s.Members, MemberStatus{ID: name, Name: name, Able: true, Healthy: true, Voter: true})
			}
			s.Holding = &Holding{Held: true}
			for _, change := range test.changes {
				change(&s)
			}
			s.Leader = s.Members[0].Member
			s.Explain(time.Now())
			if got := s.Members[0].Why; got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}

func TestWhoLetsAClusterBearALoss(t *testing.T) {
	well := MemberStatus{Voter: true}
	tests := map[string]struct {
		vm3   MemberStatus
		spare bool
	}{
		"runs, and two others vote": {well, true},
		"has no vote":               {MemberStatus{}, false},
		"is lost":                   {MemberStatus{Voter: true, Contact: time.Minute}, false},
		"was stopped":               {MemberStatus{Voter: true, Stopped: true}, false},
		"is not known to run":       {MemberStatus{Voter: true, Contact: -1}, false},
	}
	for what, test := range tests {
		test.vm3.Name = "vm3"
		s := Status{Detect: defaultDetect, Leader: Member{ID: "vm1"}, Members: []MemberStatus{well, test.vm3, well}}
		if m, spare := s.Spare("vm3"); m.Name != "vm3" || spare != test.spare {
			t.Errorf("%s: %s, %v", what, m.Name, spare)
		}
		removed := s
		removed.Removed = true
		if _, spare := removed.Spare("vm3"); spare {
			t.Errorf("%s, and the asked host was removed: it may forget its cluster", what)
		}
		s.Members = append(s.Members, well)
		if _, spare := s.Spare("vm3"); spare {
			t.Errorf("%s, and three others vote: is the spare one", what)
		}
	}
}
