package simulate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
	"github.com/vipd/vipd/internal/view/explain"
	"github.com/vipd/vipd/test/tier"
)

// In each case, clients have no service for about a minute.
func TestDowntimeIsWhatClientsSaw(t *testing.T) {
	tier.Verify(t)
	const lasts = time.Minute
	bootAll := func(r *rig) {
		time.Sleep(lasts)
		for _, h := range r.hosts {
			r.mu.Lock()
			h.down = false
			r.mu.Unlock()
			h.boot()
		}
	}
	stopService := func(r *rig) {
		r.must(r.vm2.session().operators.StopService(r.t.Context()))
		time.Sleep(lasts)
		r.wantOngoing("planned")
	}
	startService := func(r *rig) { r.must(r.vm2.session().operators.StartService(r.t.Context())) }
	for name, test := range map[string]struct {
		fenced       bool
		happens      func(r *rig)
		kind, reason string
	}{
		"service stop": {false, func(r *rig) { stopService(r); startService(r) }, "planned", "an operator has stopped the service"},
		"service stop, and its holder fails": {true, func(r *rig) {
			stopService(r)
			r.vm1.session().lose()
			time.Sleep(3 * r.detect)
			startService(r)
		}, "planned", "an operator has stopped the service"},
		"slow start": {false, func(r *rig) {
			r.vm2.scripts.notify.hangs.Store(int64(hookTimeout - time.Second))
			r.moveTo(r.vm2)
		}, "planned", "asked for by"},
		"failed start after a switchover": {false, func(r *rig) {
			for _, h := range r.hosts {
				h.scripts.startFails.Store(true)
			}
			r.moveTo(r.vm2)
			time.Sleep(lasts)
			r.wantOngoing("unplanned after")
			for _, h := range r.hosts {
				h.scripts.startFails.Store(false)
			}
		}, "unplanned after", "; then on vm2: "},
		"fencing fails": {true, func(r *rig) {
			r.vm2.scripts.fence.fails.Store(true)
			r.vm3.scripts.fence.fails.Store(true)
			r.vm1.session().lose()
			time.Sleep(lasts)
			r.wantOngoing("unplanned")
			r.vm2.scripts.heal()
			r.vm3.scripts.heal()
		}, "unplanned", "can't be fenced"},
		"quorum loss": {false, func(r *rig) {
			for _, d := range r.alive() {
				r.isolate(d)
			}
			time.Sleep(lasts)
			r.wantOngoing("unplanned")
			r.network.heal()
		}, "unplanned", "vm1 had no quorum"},
		"quorum loss with vipd restart": {false, func(r *rig) {
			r.duringQuorumLoss(lasts, func() { r.must(r.vm1.session().restart(r.t.Context())) })
		}, "unplanned", "vm1 had no quorum"},
		"quorum loss with a crash of vipd": {false, func(r *rig) {
			r.duringQuorumLoss(lasts, func() { r.vm1.session().kill("is killed", false); r.vm1.boot() })
		}, "unplanned", "vm1 had no quorum"},
		"power cut": {false, func(r *rig) {
			for _, d := range r.alive() {
				d.lose()
			}
			bootAll(r)
		}, "unplanned", "vipd was down on a majority"},
		"shutdown of all hosts": {false, func(r *rig) {
			for _, d := range r.alive() {
				r.stopDaemon(d)
			}
			bootAll(r)
		}, "planned", "stopped"},
		"shutdown of the standbys": {false, func(r *rig) {
			for _, h := range []*host{r.vm3, r.vm2, r.vm1} {
				r.stopDaemon(h.session())
				time.Sleep(3 * r.detect)
			}
			bootAll(r)
		}, "planned", "quorum needs"},
	} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: 3, Fenced: test.fenced, Detect: time.Second}, func(r *rig) {
				time.Sleep(time.Minute) // until the hosts have noted the time on their disks
				test.happens(r)
				r.within(5*time.Minute, "a host serves", func() bool { return !r.nobodyServes() })
				time.Sleep(r.detect)
				r.checkDowntime()
				s := r.serving(true).host.status(r.t)
				r.mu.Lock()
				saw := length(longest(stretches(r.clients.visits, func(v visit) bool { return v.failed })))
				r.mu.Unlock()
				if len(s.Downtime) != 1 {
					t.Fatalf("clients saw %s; the status has %+v", saw, s.Downtime)
				}
				d, slack := s.Downtime[0], 2*r.detect
				if d.Measured == "about" {
					slack = time.Minute
				}
				if !strings.HasPrefix(d.Kind(), test.kind) || !strings.Contains(d.Why(), test.reason) || d.Lasted != s.Availability.ServiceDown ||
					d.Lasted.Duration() < saw-r.detect/10 || d.Lasted.Duration() > saw+slack {
					t.Errorf("clients saw %s; the status has %+v, and %s in total", saw, d, s.Availability.ServiceDown.Text())
				}
				r.wantMetric(d.Lasted.Duration())
				story := explain.Incident{Change: s.History[0], Downtime: s.DowntimeAt(s.History[0])}.Story(time.UTC)
				if text := strings.Join(story.Headline, " "); !strings.Contains(text, d.Text()) || test.kind == "planned" && strings.Contains(text, "failed") {
					t.Errorf("the downtime was %s and %s; `vipd explain` says: %s", d.Text(), d.Kind(), text)
				}
			}, func(h *host) { h.clock.rate = 1 }) // timers run at the true rate, so a fast clock would look like a stall
		})
	}
}

func TestDowntimeLastsWhileTheOnlyHolderHasAFaultyResource(t *testing.T) {
	wired(t, Profile{Nodes: 3, Units: true, OCF: true, Detect: time.Second}, func(r *rig) {
		for _, standby := range []string{"vm2", "vm3"} {
			r.must(r.vm1.session().operators.Pause(r.t.Context(), control.Target{Node: standby}))
		}
		monitor := func(fault ocftest.Fault) {
			r.mu.Lock()
			r.vm1.breakAgent("monitor", fault)
			r.mu.Unlock()
			time.Sleep(time.Minute)
		}
		time.Sleep(time.Minute)
		monitor(1)
		r.wantOngoing("unplanned")
		monitor(ocftest.None)
		r.checkDowntime()
	})
}

// duringQuorumLoss calls happens in the middle of a partition, whose end delivers the heartbeats from its beginning.
func (r *rig) duringQuorumLoss(lasts time.Duration, happens func()) {
	for _, d := range r.alive() {
		r.isolate(d)
	}
	time.Sleep(lasts / 2)
	happens()
	time.Sleep(lasts / 2)
	r.network.heal()
}

// wantOngoing checks that vm2 lists a downtime that has lasted for about a minute.
func (r *rig) wantOngoing(kind string) {
	r.t.Helper()
	all := r.vm2.status(r.t).Downtime
	if !slices.ContainsFunc(all, func(d control.Downtime) bool {
		return d.Open && strings.HasPrefix(d.Kind(), kind) && (d.Lasted.Duration()-time.Minute).Abs() < 5*time.Second
	}) {
		r.t.Errorf("during the outage: %+v", all)
	}
}

// Counting only failures and the starts at changes of holder leaves out a stop.
func TestDowntimeInvariantsFindAWrongHistory(t *testing.T) {
	wired(t, Profile{Nodes: 3, Detect: time.Second}, func(r *rig) {
		time.Sleep(time.Minute)
		r.must(r.vm2.session().operators.StopService(r.t.Context()))
		time.Sleep(time.Minute)
		r.must(r.vm2.session().operators.StartService(r.t.Context()))
		time.Sleep(time.Minute)
		h, err := r.vm2.session().operators.History(r.t.Context(), 0)
		r.must(err)
		always := control.Downtime{Time: h.Availability.Since, Lasted: control.Millis(time.Hour), Measured: "exact"}
		for want, periods := range map[string][]control.Downtime{"the history lacks that": nil, "calls that downtime": {always}} {
			h.Downtime = periods
			r.compareDowntime(h, time.Now())
			r.mu.Lock()
			if got := strings.Join(r.broken, "\n"); !strings.Contains(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
			r.broken = nil
			r.mu.Unlock()
		}
	})
}

func (r *rig) wantMetric(want time.Duration) {
	r.t.Helper()
	got := r.serving(true).session.Scrape().TotalDowntime
	if got == nil || (*got-want).Abs() > time.Millisecond {
		r.t.Errorf("the metric has %v of downtime, and the history %s", got, want)
	}
}

func TestDowntimeLeavesOutTheAbsenceOfAStandby(t *testing.T) {
	wired(t, Profile{Nodes: 2, Pair: pair.Available}, func(r *rig) {
		time.Sleep(time.Minute)
		r.vm2.retire()
		time.Sleep(5 * time.Minute)
		r.vm1.retire()
		r.vm2.reinstate()
		time.Sleep(time.Minute)
		r.vm1.reinstate()
		time.Sleep(time.Minute)
		down := r.vm2.status(r.t).Availability.ServiceDown.Duration()
		if down == 0 || down > 30*time.Second {
			t.Errorf("%s of downtime", down)
		}
		r.wantMetric(down)
	}, func(h *host) { h.clock.rate = 1 })
}

// The host that has served alone before and after the outage comes back last, and its second run is discarded.
func TestDowntimeKeepsAnOutageBetweenTwoRunsOfALoneHolder(t *testing.T) {
	const outage = 2 * time.Minute
	wired(t, Profile{Nodes: 2, Pair: pair.Available}, func(r *rig) {
		time.Sleep(time.Minute)
		r.vm2.retire()
		time.Sleep(time.Minute)
		r.vm1.retire()
		time.Sleep(outage)
		r.vm1.reinstate()
		time.Sleep(time.Minute)
		r.vm1.retire()
		r.vm2.reinstate()
		time.Sleep(time.Minute)
		r.vm1.reinstate()
		time.Sleep(time.Minute)
		if down := r.vm2.status(r.t).Availability.ServiceDown.Duration(); down < outage {
			t.Errorf("an outage of %s counts as %s", outage, down)
		}
	}, func(h *host) { h.clock.rate = 1 })
}

func TestDowntimeJustBeforeARestartOfVipdCounts(t *testing.T) {
	const stall = time.Minute
	wired(t, Profile{Nodes: 2, Pair: pair.Confirm, Detect: time.Second}, func(r *rig) {
		time.Sleep(time.Minute)
		r.vm2.retire()
		time.Sleep(5 * r.detect)
		d := r.vm1.session()
		r.vm1.hangDaemon()
		time.Sleep(stall)
		d.process.resume()
		r.must(d.restart(r.t.Context()))
		time.Sleep(time.Minute)
		if down := r.vm1.status(r.t).Availability.ServiceDown.Duration(); (down - stall).Abs() > 3*r.detect {
			t.Errorf("a stall of %s counts as %s", stall, down)
		}
	}, func(h *host) { h.clock.rate = 1 })
}

// Without its routes the holder is unhealthy, but no other host is better, and it goes on answering.
func TestDowntimeLeavesOutAMissingRoute(t *testing.T) {
	wired(t, Profile{Nodes: 3, Detect: time.Second}, func(r *rig) {
		time.Sleep(time.Minute)
		for _, fails := range []bool{true, false} {
			for _, h := range r.hosts {
				h.setRoutesFail(fails)
			}
			time.Sleep(time.Minute)
		}
		r.checkDowntime()
		if down := r.vm1.status(r.t).Availability.ServiceDown.Duration(); down > time.Second {
			t.Errorf("%s of downtime", down)
		}
	}, func(h *host) { h.clock.rate = 1 })
}

// The holder keeps the VIP until its successor has written, and clients have no service meanwhile.
func TestDowntimeBeginsWithAFailedCheckAlthoughTheSwitchoverWaitsForDisks(t *testing.T) {
	const stall = 3 * time.Second
	wired(t, Profile{Nodes: 3, Detect: time.Second}, func(r *rig) {
		time.Sleep(time.Minute)
		for _, h := range r.hosts {
			h.disk.set(diskFaults{hang: make(chan struct{})})
		}
		r.vm1.unhealthy.Store(true)
		r.within(time.Minute, "the check fails", func() bool { return !r.vm1.session().agent.State().Health.Healthy })
		time.Sleep(stall)
		for _, h := range r.hosts {
			h.disk.set(diskFaults{})
		}
		time.Sleep(time.Minute)
		if down := r.vm2.status(r.t).Availability.ServiceDown.Duration(); down < stall {
			t.Errorf("a switchover that waits for %s after a failed check counts as %s", stall, down)
		}
	}, func(h *host) { h.clock.rate = 1 })
}
