package readiness

import (
	"testing"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/hostreport"
)

// knocks gives each host the results of a test of port 80 without drill.probe. closed has the hosts that admit no other.
func (s *scene) knocks(closed ...string) {
	hosts := []string{"vm1", "vm2", "vm3"}
	for _, from := range hosts {
		test := &hostreport.PortTest{Port: 80, Hosts: make(map[string]hostreport.PortState)}
		for _, to := range hosts {
			test.Hosts[to] = hostreport.PortOpen
		}
		for _, to := range closed {
			test.Hosts[to] = hostreport.PortClosed
		}
		delete(test.Hosts, from)
		s.set(from, hostreport.Part{PortTest: test})
	}
}

func TestPortIsUntestedOnlyIfNoHostGetsThrough(t *testing.T) {
	for want, closed := range map[uint16][]string{80: {"vm1", "vm2", "vm3"}, 0: {"vm2"}} {
		s := newScene()
		s.knocks(closed...)
		if got := Assess(s.Status, "", s.Knowledge).UntestedPort; got != want {
			t.Errorf("with the port closed on %q, the untested port is %d, want %d", closed, got, want)
		}
	}
}

func TestBlockedStandbyRanksLastUnlessOnlyItCanRelieveTheHolder(t *testing.T) {
	for name, c := range map[string]struct{ holderFails, otherPreempts, ranksLast bool }{
		"a healthy holder":         {ranksLast: true},
		"a holder that fails":      {holderFails: true},
		"another would relieve it": {holderFails: true, otherPreempts: true, ranksLast: true},
	} {
		s := newScene()
		s.knocks("vm2")
		s.ID = "vm2"
		s.Leader.Checks = []cluster.Check{{Name: "web", Weight: 2, Healthy: !c.holderFails}}
		if c.otherPreempts {
			s.Members[2].Priority = 200
			s.Members[2].Preempt = true
		}
		if why := NoService(s.Status, "", s.Knowledge); (why != "") != c.ranksLast {
			t.Errorf("%s: the election is told %q", name, why)
		}
	}
}
