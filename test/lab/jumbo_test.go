//go:build integration

package lab

import (
	"strings"
	"testing"
)

// The hosts send packets of 9000 bytes, and the switch drops packets larger than 1500 bytes without
// an error. So vipd's connections work only because their TCP handshake limits the size of
// segments. Segments are not offloaded, since a veth link would pass them unsplit.
func TestHostsFormAClusterThroughASwitchThatDropsTheirLargePackets(t *testing.T) {
	t.Parallel()
	binary := vipdOf(t)
	l := newTestLab(t, Config{})
	for _, h := range l.Hosts {
		if err := h.IP("link set eth0 mtu 9000", "link set eth0 gso_max_segs 1"); err != nil {
			t.Fatal(err)
		}
	}
	ping := func(size, seconds string) (Result, error) {
		return l.Hosts[0].Exec(t.Context(), "ping", "-c1", "-Mdo", "-W", seconds, "-s", size, l.Hosts[1].Address.String())
	}
	small, err := ping("1000", "60")
	large, err2 := ping("2000", "1")
	if err != nil || err2 != nil || small.Code != 0 || large.Code == 0 {
		t.Fatalf("a small packet: %+v, %v; a large one: %+v, %v", small, err, large, err2)
	}
	for _, h := range l.Hosts {
		started(t, h, func() (*Daemon, error) { return h.StartVipd(VipdConfig{Binary: binary, Detect: detect}) })
	}
	if err := l.FormCluster(t.Context()); err != nil {
		t.Fatal(err)
	}
	allVote(t, l)
	err = WaitFor(long, func() (bool, error) {
		status, err := l.Hosts[0].Vipd(t.Context(), "status")
		return strings.Contains(status.Stdout, "packets of 9000 bytes to "), err
	})
	if err != nil {
		t.Errorf("the status does not say that large packets are lost: %v", err)
	}
}
