package simulate

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/control"
)

func TestAfterEachDrillTheClusterIsWellAgain(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 3, Detect: time.Second})
		defer w.stop()
		for _, h := range w.hosts {
			h.clock.rate = 1 // else a worse candidate may notice a loss long before the best
		}
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		done := make(chan struct{})
		defer close(done)
		w.running.Go(func() { w.watch(done) })
		for i, kind := range control.DrillKinds() {
			for j := range w.hosts { // the holder is asked too
				w.rehearse(t, w.daemonOf(w.hosts[j]), control.DrillOrder{Kind: kind, Back: (i+j)%2 == 0})
			}
		}
		if w.failed() {
			t.Errorf("%v\n%s", w.broken, w.timeline)
		}
	})
}

// With two hosts nobody can watch, and after the loss of one nobody would hold.
func TestDrillsOfTwoHosts(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 2, TwoVoters: true, Detect: time.Second})
		defer w.stop()
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		for _, h := range w.hosts {
			w.rehearse(t, w.daemonOf(h), control.DrillOrder{Kind: "transfer"})
			w.rehearse(t, w.daemonOf(h), control.DrillOrder{Kind: "check", Back: true})
			for _, kind := range []string{"stop", "crash"} {
				if _, err := w.daemonOf(h).operators.Drill(t.Context(), control.DrillOrder{Kind: kind}); err == nil {
					t.Errorf("a %s is not refused", kind)
				}
			}
		}
	})
}

// rehearse runs a drill, and checks that it went as foretold.
func (w *world) rehearse(t *testing.T, asked *vipd, order control.DrillOrder) {
	t.Helper()
	begun, err := asked.operators.Drill(t.Context(), order)
	if err != nil {
		t.Fatalf("%s on %s: %v\n%s", order.Kind, asked.host.name, err, w.timeline)
	}
	var d control.Drill
	for end := time.Now().Add(5 * time.Minute); !d.Over && time.Now().Before(end); time.Sleep(time.Second) {
		if holder := w.serving(true); holder != nil {
			drills, _ := holder.operators.Drills(t.Context())
			d = drills[0]
		}
	}
	if !d.Over || d.Term != begun.Term || d.Failure != "" || d.To == d.From || d.To != d.Foretold {
		t.Fatalf("%s on %s: %+v\n%s", order.Kind, asked.host.name, d, w.timeline)
	}
	holds := d.To
	if order.Back {
		holds = d.From
	}
	time.Sleep(2 * time.Second)
	holder := w.serving(true)
	if holder == nil || holder.host.name != holds {
		t.Fatalf("after %s, want %s to hold: %+v\n%s", order.Kind, holds, d, w.timeline)
	}
	s := holder.node.Status()
	for _, c := range s.History {
		if c.From != "" && c.Drill == "" && !c.Asked {
			t.Errorf("a drill passes for a move of the cluster: %+v", c)
		}
	}
}
