package simulate

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// This file tests single commands on disks that are slow or have stalled. slow_commands.go draws them at random.

// stallDisk makes the disk of a host hang in all groups, until the test ends or calls the result.
func (r *rig) stallDisk(h *host) (end func()) {
	for _, part := range h.parts() {
		part.disk.set(diskFaults{hang: make(chan struct{})})
	}
	end = func() {
		for _, part := range h.parts() {
			part.disk.set(diskFaults{})
		}
	}
	r.releases = append(r.releases, end)
	return end
}

// mustName ends the test unless a refusal names a host.
func (r *rig) mustName(h *host, refusal string) {
	r.t.Helper()
	if !strings.Contains(refusal, h.name+" did not store") {
		r.t.Fatalf("got %q, want a refusal that names %s", refusal, h.name)
	}
}

func TestDrillMovesNothingWhileAStandbyCannotWrite(t *testing.T) {
	for _, kind := range []string{"crash", "stop"} {
		t.Run(kind, func(t *testing.T) {
			wired(t, Profile{Nodes: 3}, func(r *rig) {
				time.Sleep(3 * r.detect)
				r.stallDisk(r.vm3)
				operators := r.vm1.session().operators
				_, err := operators.Drill(r.t.Context(), control.DrillOrder{Kind: kind})
				r.must(err)
				r.throughout(20*time.Second, "vm1 serves", r.vm1.isServing)
				drills, err := operators.Drills(r.t.Context())
				r.must(err)
				r.mustName(r.vm3, drills[0].Failure)
			})
		})
	}
}

func TestVIPChangesItsGroupOnlyIfAllHostsCanWrite(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		time.Sleep(3 * r.detect)
		end := r.stallDisk(r.vm3)
		next := layout{"": {outside}, "web": {inside}}
		for _, h := range r.others(r.vm1) {
			r.must(h.deploy(next, nil, nil))
		}
		r.mustName(r.vm3, orDone(r.vm1.deploy(next, nil, nil)))
		r.throughout(r.detect, "vm1 serves the VIP", func() bool { return r.vm1.serves(inside) })
		end()
		r.must(r.vm1.deploy(next, nil, nil))
	}, laidOut(layout{"": {outside, inside}}, "web"))
}

func TestWitnessStaysWhileTheOtherHostCannotWrite(t *testing.T) {
	for name, setUp := range map[string][]func(*host){"one group": nil, "two groups": {twoGroups}} {
		t.Run(name, func(t *testing.T) {
			wired(t, Profile{Nodes: 2, Stored: true}, func(r *rig) {
				time.Sleep(3 * r.detect)
				r.stallDisk(r.vm2)
				r.mustName(r.vm2, orDone(r.vm1.session().operators.RemoveWitness(r.t.Context())))
				r.vm2.retire()
				time.Sleep(3 * r.detect)
				r.awaitService(r.vm1)
			}, setUp...)
		})
	}
}

func TestRestartReportsThePauseThatClientsSeeOnSlowDisks(t *testing.T) {
	wired(t, Profile{Nodes: 3, Detect: 500 * time.Millisecond}, func(r *rig) {
		time.Sleep(3 * time.Second)
		for _, h := range r.hosts {
			h.disk.setLatency(300 * time.Millisecond)
		}
		r.slowStart(r.vm1, 1500*time.Millisecond)
		var seen time.Duration
		done := make(chan struct{})
		r.running.Go(func() {
			defer close(done)
			const step = 10 * time.Millisecond
			for range 10 * time.Second / step {
				time.Sleep(step)
				r.mu.Lock()
				if !r.vm1.kernel.isOpen(r.vm1.clock.now()) {
					seen += step
				}
				r.mu.Unlock()
			}
		})
		outcome := r.restart(r.vm1)
		<-done
		if len(outcome.Kept) != 1 || seen == 0 || (outcome.Pause.Duration()-seen).Abs() > seen/10 { // the clocks drift
			r.t.Errorf("clients have waited for %s: %+v", seen, outcome)
		}
	})
}

// The record of a holder that was ineligible for a moment stays so while its disk is slow.
func TestSuccessorOfAHolderWithAStaleRecordDoesNotProbe(t *testing.T) {
	wired(t, Profile{Nodes: 3, Detect: 200 * time.Millisecond}, func(r *rig) {
		time.Sleep(5 * time.Second)
		reporter := r.vm1.session().node.Reporter
		stale := reporter.Reported()
		stale.Able = false
		r.must(reporter.Send(r.t.Context(), stale))
		r.stallDisk(r.vm1)
		r.throughout(10*r.detect, "vm1 serves", r.vm1.isServing)
		if s := r.vm2.session().node.Status(); s.Leader.Name != "vm1" || s.Leader.Able {
			r.t.Fatalf("vm2 knows the leader as %+v", s.Leader)
		}
		r.vm1.retire()
		r.within(4*r.detect, "vm2 has the lease", func() bool { return r.vm2.session().node.Lease().Held })
		r.within(100*time.Millisecond, "vm2 answers", r.answers)
	})
}
