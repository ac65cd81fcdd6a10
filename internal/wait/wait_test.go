package wait

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleepEndsWithItsTimeOrItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		began := time.Now()
		if first, second := Sleep(ctx, 2*time.Second), Sleep(ctx, 2*time.Second); !first || second || time.Since(began) != 3*time.Second {
			t.Errorf("got %t and %t after %s", first, second, time.Since(began))
		}
	})
}

func TestSignalKeepsOneSend(t *testing.T) {
	s := NewSignal()
	s.Send()
	if s.Send(); len(s) != 1 {
		t.Errorf("%d signals wait", len(s))
	}
}

func TestBroadcastWakesOnlyThoseWhoWaitedBefore(t *testing.T) {
	var b Broadcast
	b.Send()
	first, second := b.Next(), b.Next()
	b.Send()
	<-first
	<-second
	select {
	case <-b.Next():
		t.Error("a later waiter is woken")
	default:
	}
}

func TestBackoffDoublesUpToItsLimit(t *testing.T) {
	for n, want := range map[int]time.Duration{0: time.Second, 1: 2 * time.Second, 5: 32 * time.Second, 6: time.Minute, 1 << 30: time.Minute} {
		if got := Backoff(n, time.Second, time.Minute); got != want {
			t.Errorf("after %d attempts it waits %v, want %v", n, got, want)
		}
	}
}

func TestPollRunsOnlyInUseOrAfterAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var changes Broadcast
		var inUse atomic.Bool
		var runs atomic.Int32
		go func() {
			for Poll(t.Context(), changes.Next, inUse.Load) {
				runs.Add(1)
			}
		}()
		runsWithin := func(d time.Duration) int32 {
			synctest.Sleep(d)
			return runs.Swap(0)
		}
		if n := runsWithin(time.Minute); n != 0 {
			t.Errorf("%d runs while unused", n)
		}
		changes.Send()
		if n := runsWithin(time.Minute); n != 1 {
			t.Errorf("%d runs after a change", n)
		}
		inUse.Store(true)
		changes.Send()
		if n := runsWithin(time.Minute); n != 60 {
			t.Errorf("%d runs in a minute of use", n)
		}
	})
}

func TestUntilEndsWithASendOrSoonAfterAChangeWithoutOne(t *testing.T) {
	for name, c := range map[string]struct {
		announce func(*Broadcast)
		want     time.Duration
	}{
		"announced":   {(*Broadcast).Send, 0},
		"unannounced": {func(*Broadcast) {}, recheckInterval},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var b Broadcast
				var holds atomic.Bool
				began := time.Now()
				ended := make(chan time.Duration)
				go func() {
					b.Until(t.Context(), holds.Load)
					ended <- time.Since(began)
				}()
				synctest.Wait()
				holds.Store(true)
				c.announce(&b)
				if took := <-ended; took != c.want {
					t.Errorf("the wait took %s, want %s", took, c.want)
				}
			})
		})
	}
}
