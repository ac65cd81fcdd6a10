package group

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTurnsLeaveHalfOfTheTimeAndOutliveNoHungCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := newQueue()
		mustWait := func(want time.Duration) (end func()) {
			t.Helper()
			began := time.Now()
			end = q.await(t.Context(), func() {})
			if waited := time.Since(began); waited != want {
				t.Errorf("the turn came after %s, want %s", waited, want)
			}
			return end
		}
		end := mustWait(0)
		time.Sleep(10 * time.Millisecond)
		end()
		hung := mustWait(10 * time.Millisecond)
		end = mustWait(turnTime)
		hung()
		time.Sleep(time.Millisecond)
		if len(q) != 1 {
			t.Error("the end of an expired turn has ended the next one")
		}
		end()
	})
}
