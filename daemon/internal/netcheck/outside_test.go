package netcheck

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/lan"
)

// firewall drops echo requests, and counts the attempts on the service's port.
type firewall struct {
	closed   bool
	attempts int
}

func (f *firewall) outside() *Outside {
	return &Outside{
		Ping: func(p lan.Ping) bool {
			if p.Port != lan.Echo {
				f.attempts++
			}
			return p.Port != lan.Echo && !f.closed
		},
		Once: func(context.Context, health.Probe) error {
			f.attempts++
			if f.closed {
				time.Sleep(time.Second)
				return context.DeadlineExceeded
			}
			return nil
		},
	}
}

func TestOutsideTriesAClosedPortRarelyAndNoticesItsOpening(t *testing.T) {
	ip := testVIP.Prefix.Addr()
	ping := func(o *Outside) bool { return o.Answers(lan.Ping{Target: ip, Port: 80}) }
	probe := func(o *Outside) bool { return o.Try(context.Background(), nil, ip) == nil }
	for name, answers := range map[string]func(*Outside) bool{
		"a pair's ping": ping,
		"drill.probe":   probe,
		"both":          func(o *Outside) bool { return ping(o) || probe(o) },
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &firewall{closed: true}
			o := f.outside()
			for end := time.Now().Add(10 * time.Minute); time.Now().Before(end); time.Sleep(retryInterval) {
				if answers(o) {
					t.Fatalf("%s: a closed port answers", name)
				}
			}
			if f.attempts > maxUnanswered+4*10 {
				t.Errorf("%s: %d attempts in ten minutes", name, f.attempts)
			}
			f.closed = false
			time.Sleep(silentInterval)
			if !answers(o) {
				t.Errorf("%s: the open port does not answer", name)
			}
		})
	}
}

func TestOutsideOpensFewConnectionsForAPair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := new(firewall)
		o := f.outside()
		for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(retryInterval) {
			if !o.Answers(lan.Ping{Port: 80}) {
				t.Fatal("an open port does not answer")
			}
		}
		if f.attempts != 6 {
			t.Errorf("%d attempts in a minute", f.attempts)
		}
	})
}

func TestOutsideRetriesAtOnceAfterARefusalOrForANewHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ip := testVIP.Prefix.Addr()
		refused := errors.New("connection refused")
		o := &Outside{Once: func(context.Context, health.Probe) error { return refused }}
		for range 2 * maxUnanswered {
			if err := o.Try(t.Context(), nil, ip); !errors.Is(err, refused) {
				t.Fatalf("a server that refuses: %v", err)
			}
		}
		f := &firewall{closed: true}
		o = f.outside()
		for range maxUnanswered {
			_ = o.Try(t.Context(), nil, ip)
		}
		f.closed = false
		o.Forget()
		if err := o.Try(t.Context(), nil, ip); err != nil {
			t.Errorf("the next holder: %v", err)
		}
	})
}
