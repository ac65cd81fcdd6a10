package store

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// slowProvider takes a second to give out numbered tokens that last an hour.
type slowProvider struct {
	calls atomic.Int32
	down  atomic.Bool
}

func (p *slowProvider) identity() *identity {
	return &identity{fetch: func(context.Context, string) (keys, time.Time, error) {
		n := p.calls.Add(1)
		time.Sleep(time.Second)
		if p.down.Load() {
			return nil, time.Time{}, errors.New("down")
		}
		return keys{"bearer": fmt.Sprint(n)}, time.Now().Add(time.Hour), nil
	}}
}

func TestCredentialsAreRenewedInTheBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := new(slowProvider)
		i := p.identity()
		i.extends = true
		expect := func(token string, wait time.Duration) {
			t.Helper()
			began := time.Now()
			if k, err := i.keys(t.Context()); err != nil || k["bearer"] != token || time.Since(began) != wait {
				t.Fatalf("got %v and %v after %v, want %s after %v", k, err, time.Since(began), token, wait)
			}
		}
		expect("1", time.Second)
		time.Sleep(31 * time.Minute)
		expect("1", 0)
		time.Sleep(2 * time.Second)
		expect("2", 0)
		p.down.Store(true)
		for range 2 * 3600 { // beyond the expiry
			expect("2", 0)
			time.Sleep(time.Second)
		}
		if n := p.calls.Load(); n > 200 {
			t.Errorf("%d fetches during an outage of 90 minutes", n)
		}
		time.Sleep(time.Second)
	})
}

func TestRefusedCredentialsAreReplacedWithBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := new(slowProvider)
		i := p.identity()
		for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(10 * time.Millisecond) {
			if _, err := i.keys(t.Context()); err != nil {
				t.Fatal(err)
			}
			i.noteRefusal()
		}
		if n := p.calls.Load(); n < 2 || n > 6 {
			t.Errorf("%d fetches in a minute of refusals", n)
		}
	})
}

// Azure's metadata service may give out the same token until it has expired, and states its life in whole seconds.
func TestATokenIsReplacedAsItExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var expires time.Time
		calls := 0
		i := &identity{fetch: func(context.Context, string) (keys, time.Time, error) {
			calls++
			if !time.Now().Before(expires) {
				expires = time.Now().Add(45500 * time.Millisecond)
			}
			return keys{"bearer": expires.Format(time.RFC3339Nano)}, time.Now().Add(time.Until(expires).Round(time.Second)), nil
		}}
		for range 2000 {
			k, err := i.keys(t.Context())
			if until, _ := time.Parse(time.RFC3339Nano, k["bearer"]); err != nil || !time.Now().Before(until) {
				t.Fatalf("at %v: got %v, %v", time.Now(), k, err)
			}
			time.Sleep(300 * time.Millisecond)
		}
		if synctest.Wait(); calls > 120 {
			t.Errorf("%d fetches for 14 tokens", calls)
		}
	})
}

func TestAnExpiredTokenGivesWayToTheErrorOfItsSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := new(slowProvider)
		i := p.identity()
		if _, err := i.keys(t.Context()); err != nil {
			t.Fatal(err)
		}
		p.down.Store(true)
		time.Sleep(2 * time.Hour)
		if k, err := i.keys(t.Context()); err == nil {
			t.Errorf("got %v", k)
		}
	})
}
