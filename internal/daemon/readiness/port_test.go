package readiness

import (
	"testing"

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

func TestClosedPortLowersNoRankWithoutADrillProbe(t *testing.T) {
	s := newScene()
	s.knocks("vm2")
	if v := Assess(s.Status, "", s.Knowledge); len(v.Reasons)+len(v.Warnings) == 0 {
		t.Errorf("the closed port is not reported: %+v", v)
	}
	s.ID = "vm2"
	if why := NoService(s.Status, "", s.Knowledge); why != "" {
		t.Errorf("vm2 would not serve: %s", why)
	}
}
