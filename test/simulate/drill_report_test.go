package simulate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/control"
)

// drillReport runs a drill, calls meanwhile every 10 ms, and returns the report.
func (w *world) drillReport(t *testing.T, holder *host, kind string, meanwhile func()) control.Drill {
	t.Helper()
	if _, err := w.daemonOf(holder).operators.Drill(t.Context(), control.DrillOrder{Kind: kind}); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(5 * time.Minute); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		meanwhile()
		if d := w.serving(true); d != nil {
			if drills, _ := d.operators.Drills(t.Context()); drills[0].Over {
				return drills[0]
			}
		}
	}
	t.Fatalf("the drill does not end\n%s", w.timeline)
	return control.Drill{}
}

// wantServiceSteps compares the hooks and jobs that a drill reports for a host.
func wantServiceSteps(t *testing.T, d control.Drill, host string, want ...string) {
	t.Helper()
	var got []string
	for _, s := range d.Steps {
		if s.Host == host && (strings.HasPrefix(s.What, "notify ") || strings.HasSuffix(s.What, ".service")) {
			if s.Err != "" {
				s.What += " fails"
			}
			got = append(got, strings.NewReplacer("default-", "", ".service", "").Replace(s.What))
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the steps of %s (-want +got):\n%s%+v", host, diff, d)
	}
}

func TestDrillReportKeepsItsStepsIfTheVIPMovesAgain(t *testing.T) {
	monitored(t, Profile{Nodes: 2, Stored: true, Units: true}, defaults, func(t *testing.T, w *world, holder *host) {
		var next *host
		d := w.drillReport(t, holder, "transfer", func() {
			if h := w.answering(); next == nil && h != nil && h != holder {
				next = h
				time.Sleep(300 * time.Millisecond)
				w.daemonOf(next).pause()
			}
		})
		if w.answering() != holder {
			t.Error("the VIP has not returned")
		}
		wantServiceSteps(t, d, holder.name, "notify BACKUP", "stop app", "stop data")
		wantServiceSteps(t, d, next.name, "start data", "start app", "notify MASTER")
	})
}

func TestDrillReportShowsAFailedStart(t *testing.T) {
	for name, p := range map[string]Profile{"three hosts": {Nodes: 3, Units: true}, "two hosts": {Nodes: 2, Stored: true, Units: true}} {
		t.Run(name, func(t *testing.T) {
			monitored(t, p, defaults, func(t *testing.T, w *world, holder *host) {
				f, err := w.daemonOf(holder).operators.Drill(t.Context(), control.DrillOrder{Kind: "transfer", DryRun: true})
				if err != nil {
					t.Fatal(err)
				}
				next := w.hosts[slices.IndexFunc(w.hosts, func(h *host) bool { return h.name == f.Foretold })]
				w.mu.Lock()
				next.units.harmed, next.units.broken = true, true
				w.mu.Unlock()
				next.units.systemd.Break(next.unitNames()[1], true)
				d := w.drillReport(t, holder, "transfer", func() {})
				if !strings.Contains(d.Failure, "app.service did not start") {
					t.Errorf("the failure does not name the unit: %+v", d)
				}
				wantServiceSteps(t, d, holder.name, "notify BACKUP", "stop app", "stop data")
				wantServiceSteps(t, d, next.name, "start data", "start app fails")
			})
		})
	}
}

func TestDrillReportWaitsForASlowStop(t *testing.T) {
	monitored(t, Profile{Nodes: 3, Units: true}, defaults, func(t *testing.T, w *world, holder *host) {
		const stop = 20 * time.Second
		w.mu.Lock()
		holder.units.touched = time.Now().Add(time.Hour) // the invariants expect prompt stops
		w.mu.Unlock()
		holder.units.systemd.Slow(holder.unitNames()[1], stop)
		d := w.drillReport(t, holder, "crash", func() {})
		wantServiceSteps(t, d, holder.name, "notify BACKUP", "stop app", "stop data")
		if !slices.ContainsFunc(d.Steps, func(s control.DrillStep) bool { return s.Host == holder.name && s.Took.Duration() >= stop }) {
			t.Errorf("no step took %v: %+v", stop, d.Steps)
		}
	})
}

func TestDrillReportOfACheckShowsTheFaultHook(t *testing.T) {
	monitored(t, Profile{Nodes: 3, Units: true}, defaults, func(t *testing.T, w *world, holder *host) {
		d := w.drillReport(t, holder, "check", func() {})
		wantServiceSteps(t, d, holder.name, "notify FAULT", "stop app", "stop data")
	})
}
