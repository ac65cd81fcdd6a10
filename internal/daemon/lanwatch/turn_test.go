package lanwatch

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAwaitSharesTheRateWithAnnouncements(t *testing.T) {
	for _, urgent := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const rate, vips, requests = 8, 12, 30
			w := newWire()
			g := w.start(t, vips, rate)
			_ = g.Announce(g.vips)
			began := time.Now()
			for range requests {
				w.Await(t.Context(), "eth0", urgent)
				w.record(g.vips[:1], false)
			}
			if _, peak, announced := w.counts(); peak > rate || announced != vips || time.Since(began) > time.Minute {
				t.Errorf("up to %d packets a second, and %d VIPs announced in %v", peak, announced, time.Since(began))
			}
		})
	}
}

func TestAwaitReturnsAtOnceWithoutARate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWire()
		g := w.start(t, 100, 0)
		_ = g.Announce(g.vips)
		began := time.Now()
		if !w.Await(t.Context(), "eth0", false) || time.Since(began) > 0 {
			t.Errorf("the request has waited for %v", time.Since(began))
		}
	})
}
