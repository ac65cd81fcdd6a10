//go:build integration

package vip

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/testkit"
)

func TestLossOfCarrierIsSeenUnlessIgnored(t *testing.T) {
	a, b := neighbours(t)
	cfg, ignoring := testConfig(float4), testConfig(float4)
	ignoring.Addresses[0].IgnoreCarrier = true
	a.in(func() { must(t, NewBinder(cfg).Carrier()) })
	b.in(func() { must(t, netlink.LinkSetDown(b.link("eth0"))) })
	a.in(func() {
		if err := NewBinder(cfg).Carrier(); err == nil || err.Error() != "eth0 has no carrier" {
			t.Errorf("got %v", err)
		}
		must(t, NewBinder(ignoring).Carrier())
	})
	if rebound := cfg.Without(ignoring).Addresses; len(rebound) > 0 {
		t.Errorf("a change of track_carrier rebinds %v", rebound)
	}
}

func TestAnInterfaceOnWhichTheVIPCannotWorkIsNamed(t *testing.T) {
	for name, c := range map[string]struct {
		link    string
		prepare func(a *host)
		want    string
	}{
		"the right one":              {"eth0", func(*host) {}, ""},
		"lo":                         {"lo", func(*host) {}, ""},
		"a second one, not numbered": {"eth1", func(*host) {}, ""},
		"a port":                     {"eth0", func(a *host) { a.bridge("br0", "eth0") }, "set interface: br0"},
		"another subnet":             {"eth1", func(a *host) { a.address("eth1", "198.51.100.1/24") }, "set interface: eth0"},
		"no ARP replies":             {"eth0", func(a *host) { a.sysctl("ipv4/conf/eth0/arp_ignore", "8") }, "eth0.arp_ignore=0"},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := neighbours(t)
			cable(a, b, "eth1")
			c.prepare(a)
			cfg := testConfig(float4)
			cfg.Addresses[0].Interface = c.link
			a.in(func() {
				if err := CheckInterfaces(cfg); (err == nil) != (c.want == "") || !strings.Contains(hint.Text(err), c.want) {
					t.Errorf("got %q, want %q", hint.Text(err), c.want)
				}
			})
		})
	}
}

// awaits runs await on the host, repeats stir meanwhile, and reports whether await has returned by itself.
func (h *host) awaits(expected bool, await func(context.Context) error, stir func()) bool {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(h.t.Context(), within(expected))
	defer cancel()
	ended := make(chan error, 1)
	go h.in(func() { ended <- await(ctx) })
	testkit.Eventually(h.t, "the wait ends", func() bool { stir(); return len(ended) > 0 })
	err := <-ended
	if !errors.Is(err, context.DeadlineExceeded) {
		must(h.t, err)
	}
	return err == nil
}

func TestOnlyChangesOfTheVIPsLinksEndTheWait(t *testing.T) {
	a, b := neighbours(t)
	cable(a, b, "eth1")
	a.bridge("br0", "eth0")
	time.Sleep(1100 * time.Millisecond) // the kernel reports a new carrier up to a second late
	cfg := testConfig(float4)
	cfg.Addresses[0].Interface = "br0"
	last := byte(0)
	for _, link := range []string{"eth1", "eth0", "br0"} {
		want := link != "eth1"
		if got := a.awaits(want, NewBinder(cfg).AwaitLinkChange, func() {
			last++
			a.in(func() { must(t, netlink.LinkSetHardwareAddr(a.link(link), []byte{2, 0, 0, 0, 0, last})) })
		}); got != want {
			t.Errorf("a change of %s ends the wait: %t", link, got)
		}
	}
}

func TestAnotherHostThatClaimsAVIPIsHeard(t *testing.T) {
	for addr, other := range map[string]string{float4: addrB, float6: addrB6} {
		a, b := neighbours(t)
		for claimed, want := range map[string]bool{addr: true, other: false} {
			if got := a.awaits(want, func(ctx context.Context) error {
				_, err := NewBinder(testConfig(addr)).AwaitClaim(ctx)
				return err
			}, func() { b.in(func() { must(t, NewBinder(testConfig(claimed)).Announce()) }) }); got != want {
				t.Errorf("a claim of %s is heard: %t", claimed, got)
			}
		}
	}
}
