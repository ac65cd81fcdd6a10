package readiness

import (
	"net/netip"
	"testing"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip/lan"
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

func TestVerdictSaysIfTheHolderKnowsNoPort(t *testing.T) {
	for port, want := range map[uint16]bool{lan.Echo: true, 80: false} {
		s := newScene()
		s.set("vm1", hostreport.Part{PortTest: &hostreport.PortTest{Port: port, Holder: "vm1", VIP: netip.MustParseAddr("192.0.2.1")}})
		if got := Assess(s.Status, "", s.Knowledge).NoPort; got != want {
			t.Errorf("with port %d, NoPort is %t", port, got)
		}
	}
}

func TestBlockedStandbyRanksLastUnlessOnlyItCanRelieveTheHolder(t *testing.T) {
	const blocked, other = 1, 2
	for name, c := range map[string]struct {
		holderFails      bool
		member, priority int // of the standby that differs from the defaults
		preempts         bool
		ranksLast        bool
	}{
		"a healthy holder":               {member: other, ranksLast: true},
		"a holder that fails":            {holderFails: true, member: other},
		"it would preempt itself":        {holderFails: true, member: blocked, priority: 200, preempts: true},
		"another would relieve it":       {holderFails: true, member: other, priority: 200, preempts: true, ranksLast: true},
		"another does not preempt":       {holderFails: true, member: other, priority: 200},
		"another is outranked after all": {holderFails: true, member: other, priority: 1, preempts: true},
	} {
		s := newScene()
		s.knocks("vm2")
		s.ID = "vm2"
		s.Leader.Priority = 100
		s.Leader.Checks = []cluster.Check{{Name: "web", Weight: 2, Healthy: !c.holderFails}}
		s.Members[c.member].Priority = c.priority
		s.Members[c.member].Preempt = c.preempts
		if why := NoService(s.Status, "", s.Knowledge); (why != "") != c.ranksLast {
			t.Errorf("%s: the election is told %q", name, why)
		}
	}
}
