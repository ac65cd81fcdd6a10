//go:build integration

package lab

import (
	"net/netip"
	"strings"
	"testing"
)

// A second group has its VIP on eth1, where no member hears another. The members vote over eth0.
func TestAllHostsTellOfAVIPThatDoesNotAnswerAndLossOfCarrierMovesIt(t *testing.T) {
	t.Parallel()
	binary := vipdOf(t)
	s := &session{Lab: newTestLab(t, Config{Floating: netip.MustParseAddr("10.11.12.200")})}
	run := func(h *Host, args ...string) {
		t.Helper()
		if _, err := h.Run(t.Context(), args...); err != nil {
			t.Fatal(err)
		}
	}
	for _, h := range s.Hosts {
		if err := h.IP("link add eth1 up type veth peer name port1", "link set port1 up"); err != nil {
			t.Fatal(err)
		}
		more := "drill: {probe: 80}\ngroups: {second: {vip: {interface: eth1, addresses: [198.18.1.1]}}}"
		if _, err := h.StartVipd(VipdConfig{Binary: binary, Detect: detect, More: more}); err != nil {
			t.Fatal(err)
		}
		sayName(t, h)
	}
	if err := s.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.everyPluginSays(t, 0, "all is well") // no member can judge the VIP on eth1
	holder, err := s.Agreed(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	run(holder, "nft", "table ip fault { chain in { type filter hook input priority 0; tcp dport 80 drop; }; }")
	s.everyPluginSays(t, 2, "drill.probe fails on 10.11.12.200")
	run(holder, "nft", "flush ruleset; table arp fault { chain in { type filter hook input priority 0; arp daddr ip 10.11.12.200 drop; }; }")
	s.everyPluginSays(t, 2, "10.11.12.200 does not answer on eth0")
	run(holder, "nft", "flush ruleset")
	s.everyPluginSays(t, 0, "all is well")
	if now, err := s.Agreed(t.Context()); now != holder {
		t.Errorf("the check has moved the VIP from %s to %s: %v", holder, now, err)
	}

	holdsSecond := func(h *Host) bool {
		out, _ := h.Run(t.Context(), "ip", "address", "show", "eth1")
		return strings.Contains(out, "198.18.1.1/")
	}
	for _, h := range s.Hosts {
		if !holdsSecond(h) {
			continue
		}
		run(h, "ip", "link", "set", "port1", "down")
		if err := WaitFor(long, func() (bool, error) { return holdsSecond(s.Others(h)[0]) || holdsSecond(s.Others(h)[1]), nil }); err != nil {
			t.Errorf("the VIP stays on %s without a carrier: %v", h, err)
		}
		s.everyPluginSays(t, 1, "eth1 has no carrier")
		return
	}
	t.Error("nobody holds the second group")
}
