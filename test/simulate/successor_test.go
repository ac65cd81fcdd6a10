package simulate

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/test/tier"
)

func TestSuccessorThatTheStatusNamesTakesOverOnSlowLinks(t *testing.T) {
	tier.Verify(t)
	for seed := range uint64(24) {
		setRandom(t, seed)
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(seed, Profile{Nodes: 3 + 2*int(seed%3/2), Detect: 4 * time.Second})
			defer w.stop()
			oneWay := w.detect / 10 * time.Duration(seed+1) / 24
			w.network.near = link{delay: oneWay * 3 / 4, jitter: oneWay / 4}
			if !w.formCluster() {
				t.Fatal(w.broken)
			}
			if said := w.failOverWith(); len(said) == 0 || said[0].Successor == "" || w.failed() {
				t.Errorf("seed %d: the hosts said %v; violations: %q", seed, said, w.broken)
			}
		})
	}
}

// An unhealthy member delays its campaign. That must not let a worse one overtake it.
func TestSuccessorThatTheForecastNamesTakesOverAmongUnhealthyHosts(t *testing.T) {
	tier.Verify(t)
	for seed := range uint64(16) {
		setRandom(t, seed)
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(seed, Profile{Nodes: 3 + 2*int(seed%4/3), Detect: 4 * time.Second})
			defer w.stop()
			if !w.formCluster() {
				t.Fatal(w.broken)
			}
			time.Sleep(3 * w.detect)
			holder := w.serving(true)
			for _, h := range w.hosts {
				h.unhealthy.Store(h != holder.host)
			}
			time.Sleep(3 * w.detect)
			forecast, err := agent.Suppose{Lose: []string{holder.host.name}}.Forecast(holder.node.StatusOfAll(t.Context()))
			if err != nil {
				t.Fatal(err)
			}
			lost := time.Now()
			holder.host.powerOffForGood()
			time.Sleep(4 * w.detect)
			if first := w.firstOpenSince(lost); first == "" || first != forecast.After {
				t.Errorf("seed %d: the forecast was %q, and %q has taken over", seed, forecast.After, first)
			}
		})
	}
}

func TestSuccessorOtherThanTheNamedOneIsAViolation(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 3, Detect: 4 * time.Second})
		defer w.stop()
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		time.Sleep(time.Minute)
		holder := w.serving(true)
		said, _ := w.askReadiness()
		w.running.Go(func() {
			for !holder.process.dead.Load() {
				time.Sleep(w.detect / 10)
			}
			w.named(said[0].Successor).unhealthy.Store(true) // too late for the status
		})
		w.failOverWith()
		if len(w.broken) != len(said) || !strings.Contains(w.broken[0], "took over") {
			t.Errorf("violations: %q", w.broken)
		}
	})
}
