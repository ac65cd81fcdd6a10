//go:build integration

package lab

import (
	"context"
	"slices"
	"testing"
	"time"
)

func TestKeepalivedMovesTheAddressAndApache(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{})
	p := startProber(t, l)
	b := l.StartBalancer(BalancerConfig{Interval: 50 * time.Millisecond})
	v := l.StartPoller(20 * time.Millisecond)
	var daemons []*Daemon
	for i, h := range l.Hosts {
		notify, err := h.InstallApache()
		if err != nil {
			t.Fatal(err)
		}
		check, err := h.InstallCheck()
		if err != nil {
			t.Fatal(err)
		}
		// The priorities are far apart. Otherwise two hosts would take over at almost the same
		// instant, and their notify scripts would overlap. The same happens if a busy machine
		// delays a few advertisements, so advertisements are not sent more often than usual.
		d, err := h.StartKeepalived(KeepalivedConfig{Priority: 250 - 100*i, Notify: notify, Check: check})
		if err != nil {
			t.Fatal(err)
		}
		daemons = append(daemons, d)
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("keepalived of %s:\n%s", h, d.Log())
			}
		})
		pageOf(t, p, v, l.Hosts[0])
	}
	balances(t, b, l.Hosts[0])
	if err := daemons[0].Stop(); err != nil {
		t.Error(err)
	}
	pageOf(t, p, v, l.Hosts[1])
	if err := b.Stop(); err != nil {
		t.Error(err)
	}
}

// balances waits until the balancer sends packets only to this host.
func balances(t *testing.T, b *Balancer, want *Host) {
	t.Helper()
	if err := WaitFor(long, func() (bool, error) { return slices.Equal(b.Well(), []*Host{want}), nil }); err != nil {
		t.Errorf("the balancer sends to %v, want %v alone", b.Well(), want)
	}
}

// pageOf waits until the host alone answers and its page arrives through the balancer.
func pageOf(t *testing.T, p *Prober, v *Poller, want *Host) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), long)
	defer cancel()
	began := time.Now()
	if _, err := p.Settled(ctx, 100*time.Millisecond, func(h *Host) bool { return h == want }); err != nil {
		t.Fatal(err)
	}
	err := WaitFor(long, func() (bool, error) {
		polls := v.Polls(began)
		return len(polls) > 0 && polls[len(polls)-1].Page == want.Name, nil
	})
	if err != nil {
		t.Fatalf("the page of %s: %v; last polls %v", want, err, v.Polls(began))
	}
}
