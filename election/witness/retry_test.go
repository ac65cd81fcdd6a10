package witness

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/store"
)

// faults makes a register fail, and counts the requests.
type faults struct {
	requests atomic.Int32
	writes   atomic.Int32 // so many further writes fail
	down     atomic.Bool  // all requests fail
}

type faulty struct {
	store.Register
	*faults
}

var errInternal = errors.New("status 500")

func (f faulty) Read(ctx context.Context, unless store.Version) ([]byte, store.Version, error) {
	if f.requests.Add(1); f.down.Load() {
		return nil, "", errInternal
	}
	return f.Register.Read(ctx, unless)
}

func (f faulty) Swap(ctx context.Context, is store.Version, content []byte) (store.Version, error) {
	if f.requests.Add(1); f.down.Load() || f.writes.Add(-1) >= 0 {
		return "", errInternal
	}
	return f.Register.Swap(ctx, is, content)
}

// heartbeats lets b acknowledge the leader of term 1 for some time.
func (h *host) heartbeats(lasting time.Duration) {
	for began := time.Now(); time.Since(began) < lasting; time.Sleep(detect / 10) {
		h.Protocol.Acknowledged(1, "b", now())
	}
}

func TestAFailedPromiseIsWrittenAgainWithinTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _, _, _ := newHosts(t)
		a.heartbeats(10 * time.Second)
		a.faults.writes.Store(1)
		time.Sleep(detect * 6 / 10)
		if s := a.Status(); s.Promised != "a" || a.faults.writes.Load() >= 0 {
			t.Errorf("the promise has not landed: %+v", s)
		}
	})
}

func TestAPromiseIsTakenBackAlthoughWritesFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _, _, _ := newHosts(t)
		time.Sleep(5 * time.Second)
		a.heartbeats(time.Second)
		a.faults.writes.Store(3)
		a.heartbeats(20 * time.Second)
		if s := a.Status(); s.Promised != "" || s.Degraded {
			t.Errorf("the promise stays: %+v", s)
		}
	})
}

func TestAFailingStoreIsAskedWithBackOff(t *testing.T) {
	for name, test := range map[string]struct {
		minute func(t *testing.T, a *host)
		most   int32
	}{
		"a calm leader":     {func(_ *testing.T, a *host) { a.heartbeats(time.Minute) }, 20},
		"a degraded leader": {func(*testing.T, *host) { time.Sleep(time.Minute) }, 140},
		"a candidate": {func(t *testing.T, a *host) {
			a.leads.Store(false)
			for began := time.Now(); time.Since(began) < time.Minute; {
				a.getsVote(t, 2)
			}
		}, 140},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, _, _, _ := newHosts(t)
				a.heartbeats(30 * time.Second)
				a.faults.down.Store(true)
				before := a.faults.requests.Load()
				test.minute(t, a)
				if n := a.faults.requests.Load() - before; n == 0 || n > test.most {
					t.Errorf("%d requests in a minute, want 1 to %d", n, test.most)
				}
			})
		})
	}
}
