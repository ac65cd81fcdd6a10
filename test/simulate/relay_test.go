package simulate

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// The status says what load balancers are told.
func TestLoadBalancersMaySendToEachHostThatRelays(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 3, Relay: true, Detect: 500 * time.Millisecond})
		defer w.stop()
		for _, h := range w.hosts {
			h.settings.Probe.Listen = netip.MustParseAddrPort("0.0.0.0:761")
		}
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		time.Sleep(10 * time.Second)
		for _, d := range w.alive() {
			want := map[bool]control.Role{true: control.RoleHolder, false: control.RoleRelay}[d == w.serving(true)]
			if got := d.session.Scrape().Probe.Answer; got != want {
				t.Errorf("load balancers are told that %s is %s, want %s", d.host.name, got, want)
			}
		}
	})
}
