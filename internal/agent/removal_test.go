package agent

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/vipd/vipd/internal/fence/dirty"
)

func TestWhateverHappensARemovalEndsInStop(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &world{t: t, now: time.Unix(0, 0), asked: make(map[int]bool)}
		w.s.Policy, w.s.Lease.Term = drawPolicy(t), 1
		w.take(GateChecked{})
		w.take(HealthChanged{Healthy: true})
		for range rapid.IntRange(0, 80).Draw(t, "events before") {
			w.take(w.happen())
		}
		w.requests++
		request, before := w.requests, w.s.Hook
		w.asked[request] = true
		w.take(RemovalAsked{request})
		for range rapid.IntRange(0, 40).Draw(t, "events after") {
			if w.asked[request] {
				w.take(w.happen())
			}
			if h := w.s.Hook; h.Role != Stop && (h.Role != before.Role || !h.Since.Equal(before.Since)) {
				t.Fatalf("%s begins during the removal", h.Role)
			}
		}
		for i := 0; i < 100 && w.asked[request]; i++ {
			w.take(w.answer(0))
		}
		if w.asked[request] || w.last != Stop || w.running != "" {
			t.Fatalf("the request is open, or was answered without a stop: %+v", w.s)
		}
	})
}

// Only a hook can clear a record that has the mark of a hook.
func TestRemovalRecordsAFailedStopAsThatOfAHook(t *testing.T) {
	s := State{Policy: Policy{Service: true}, Hook: Hook{Role: Master}, Run: Run{Service: dirty.MayRun}}
	s, _ = Step(s, RemovalAsked{1}, time.Now())
	_, actions := Step(s, HookDone{Role: Stop, Err: "exit status 1"}, time.Now())
	if x, _ := actions[0].(SetRun); !x.Hooked || x.Service != dirty.MayRun {
		t.Errorf("got %+v", actions)
	}
}

func TestLeaderSkipsOnlyAnEmptyStartAfterStop(t *testing.T) {
	for _, c := range []struct {
		last   Role
		policy Policy
		starts bool
	}{
		{Stop, Policy{Unhooked: "MASTER"}, false},
		{Stop, Policy{Unhooked: "MASTER", Service: true}, true},
		{Stop, Policy{}, true},
		{Backup, Policy{Unhooked: "MASTER"}, true},
	} {
		s := State{Policy: c.policy, Hook: Hook{Role: c.last, Wanted: Master}, Clearance: Clearance{Granted: true}}
		d := decision{State: s}
		d.startHook()
		if d.Hook.Role != Master || d.Hook.Running != c.starts || d.MayRun() != c.starts {
			t.Errorf("%+v: got %+v", c, d.Hook)
		}
	}
}
