package simulate

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// The host that gets the command and the host that holds are lost before the time comes.
func TestATransferForLaterIsCarriedOutByWhoeverHoldsThen(t *testing.T) {
	setRandom(t, 1)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, Profile{Nodes: 3, Detect: time.Second})
		defer w.stop()
		if !w.formCluster() {
			t.Fatal(w.broken)
		}
		time.Sleep(time.Minute)
		holder := w.serving(true)
		said, _ := w.askReadiness()
		target := w.hosts[slices.IndexFunc(w.hosts, func(h *host) bool { return h != holder.host && h.name != said[0].Successor })]
		order := func(x control.Transfer) {
			if _, err := w.serving(true).operators.Transfer(t.Context(), x); err != nil {
				t.Fatal(err)
			}
		}
		order(control.Transfer{Node: holder.host.name, At: time.Now().Add(30 * time.Second)}) // the next command replaces this one
		at := time.Now().Add(10 * time.Minute)
		order(control.Transfer{Node: target.name, At: at})
		time.Sleep(time.Second) // a successor that lacks the last entry loses the election
		holder.kill("is killed", true)
		time.Sleep(10 * time.Second)
		holder.host.boot()
		time.Sleep(time.Until(at.Add(-2 * time.Second)))
		if w.serving(true).host == target {
			t.Fatal("the target holds already, so the test shows nothing")
		}
		time.Sleep(5 * time.Second)
		if now := w.serving(true); now == nil || now.host != target {
			t.Errorf("%s does not hold\n%s", target.name, w.timeline)
		}
		if a := w.serving(true).node.Status().Appointment; !a.At.IsZero() {
			t.Errorf("%+v is left", a)
		}
		order(control.Transfer{Node: holder.host.name, At: time.Now().Add(time.Minute)})
		order(control.Transfer{Cancel: true})
		time.Sleep(2 * time.Minute)
		if now := w.serving(true); now == nil || now.host != target {
			t.Errorf("an order was carried out that was cancelled\n%s", w.timeline)
		}
	})
}

func TestScheduledSwitchoverThatFailsLogsTheObstacles(t *testing.T) {
	wired(t, Profile{Nodes: 3}, func(r *rig) {
		_, err := r.vm1.session().operators.Transfer(r.t.Context(), control.Transfer{At: time.Now().Add(5 * time.Second)})
		r.must(err)
		r.vm2.session().pause()
		r.vm3.session().pause()
		r.within(time.Minute, "the switchover fails", func() bool {
			return strings.Contains(r.timeline.String(), "a scheduled switchover failed")
		})
		if !strings.Contains(r.timeline.String(), "vm2 can't take over: paused by an operator") {
			r.t.Error("the log does not say why")
		}
	})
}
