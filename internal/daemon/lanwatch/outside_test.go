package lanwatch

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip/lan"
)

var (
	atVIP  = Target{Host: "vm1", At: netip.MustParseAddrPort("192.0.2.100:80"), VIP: true}
	atNode = Target{Host: "vm1", At: netip.MustParseAddrPort("192.0.2.1:80")}
)

// firewall drops echo requests, and notes the SYNs for its host.
type firewall struct {
	mu     sync.Mutex
	closed bool
	loses  int // so many of the next SYNs
	syns   []time.Time
}

func (f *firewall) admits() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.syns = append(f.syns, time.Now())
	f.loses--
	return !f.closed && f.loses < 0
}

// peak returns the highest number of SYNs in any minute.
func (f *firewall) peak() (most int) {
	first := 0
	for i, at := range f.syns {
		for at.Sub(f.syns[first]) >= time.Minute {
			first++
		}
		most = max(most, i-first+1)
	}
	return most
}

func (f *firewall) outside() *Outside {
	return &Outside{
		Ping: func(p lan.Ping) bool { return p.Port != lan.Echo && f.admits() },
		Knock: func(lan.Knock) lan.Reply {
			if f.admits() {
				return lan.Accepted
			}
			time.Sleep(lan.KnockTimeout)
			return lan.Silence
		},
		Once: func(context.Context, health.Probe) error {
			if f.admits() {
				return nil
			}
			time.Sleep(900 * time.Millisecond)
			return context.DeadlineExceeded
		},
	}
}

func byPing(o *Outside) bool {
	return o.Answers(atVIP.Host, lan.Ping{Target: atVIP.At.Addr(), Port: atVIP.At.Port()})
}

func byProbe(o *Outside) bool { return o.Try(context.Background(), nil, atVIP) == nil }

func stateOf(o *Outside, t Target) hostreport.PortState {
	return o.Test(Order{Target: t, Responds: func() bool { return true }}).State
}

func byTest(t Target) func(*Outside) bool {
	return func(o *Outside) bool { return stateOf(o, t) == hostreport.PortOpen }
}

// repeat calls step several times a second.
func repeat(d time.Duration, step func()) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(retryInterval) {
		step()
	}
}

func TestOutsideSendsAClosedHostFiveSYNsAMinuteAndNoticesItsOpening(t *testing.T) {
	otherGroup := Target{Host: "vm1", At: netip.MustParseAddrPort("192.0.2.101:443"), VIP: true}
	for name, askers := range map[string][]func(*Outside) bool{
		"a pair's ping":    {byPing},
		"drill.probe":      {byProbe},
		"the regular test": {byTest(atVIP)},
		"all at once":      {byPing, byProbe, byTest(atVIP), byTest(atNode), byTest(otherGroup)},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &firewall{closed: true}
			o := f.outside()
			answers := make([]bool, len(askers))
			askFor := func(d time.Duration) {
				var asking sync.WaitGroup
				for i, ask := range askers {
					asking.Go(func() { repeat(d, func() { answers[i] = ask(o) }) })
				}
				asking.Wait()
			}
			askFor(10 * time.Minute)
			if f.peak() > 5 {
				t.Errorf("%s: %d SYNs in one minute", name, f.peak())
			}
			f.closed = false
			for i, ask := range askers { // in turn, since a pair's answered pings use the whole budget
				repeat(time.Minute, func() { answers[i] = ask(o) })
				if !answers[i] {
					t.Errorf("%s: asker %d finds the open port closed", name, i)
				}
			}
		})
	}
}

func TestOutsideTestsEachOfManyOpenPortsWithinTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := new(firewall)
		o := f.outside()
		closed := 0
		testAll := func() {
			closed = 0
			for port := range uint16(8) {
				target := Target{Host: "vm1", At: netip.AddrPortFrom(atNode.At.Addr(), 80+port)}
				if stateOf(o, target) == hostreport.PortClosed {
					closed++
				}
			}
		}
		repeat(10*time.Minute, testAll)
		f.closed = true
		repeat(10*time.Minute, testAll)
		if f.peak() > 5 || closed != 8 {
			t.Errorf("%d SYNs in one minute, and %d ports are found closed", f.peak(), closed)
		}
	})
}

func TestOutsideTakesNeitherLossNorASilentHostForAFirewall(t *testing.T) {
	for name, c := range map[string]struct {
		loses    int
		responds bool
	}{"two lost packets": {2, true}, "a silent host": {100, false}} {
		synctest.Test(t, func(t *testing.T) {
			o := (&firewall{loses: c.loses}).outside()
			repeat(3*time.Minute, func() {
				order := Order{Target: atNode, Responds: func() bool { return c.responds }}
				if o.Test(order).State == hostreport.PortClosed {
					t.Fatalf("%s: closed", name)
				}
			})
		})
	}
}

func TestOutsideRestsAtAPortThatRaisesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &firewall{closed: true}
		o := f.outside()
		var state hostreport.PortState
		repeat(10*time.Minute, func() {
			state = o.Test(Order{Target: atNode, MayRest: true, Responds: func() bool { return true }}).State
		})
		if state != hostreport.PortPrivate || len(f.syns) > confirmations+5 {
			t.Errorf("%q after %d SYNs", state, len(f.syns))
		}
	})
}

func TestOutsideGivesAPairsPingAFreshResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := new(firewall)
		o := f.outside()
		repeat(61*time.Second, func() { stateOf(o, atVIP) })
		f.closed = true
		f.syns = nil
		for range maxUnanswered {
			if byPing(o) {
				t.Fatal("the answer to the regular test delays a takeover")
			}
		}
		if len(f.syns) != maxUnanswered {
			t.Errorf("%d SYNs were sent", len(f.syns))
		}
	})
}

func TestOutsideOpensFewConnectionsForAPair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := new(firewall)
		o := f.outside()
		repeat(time.Minute, func() {
			if !byPing(o) {
				t.Fatal("an open port does not answer")
			}
		})
		if len(f.syns) != 6 {
			t.Errorf("%d attempts in a minute", len(f.syns))
		}
	})
}

func TestOutsideRetriesAtOnceAfterARefusalOrForANewHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := errors.New("connection refused")
		o := &Outside{Once: func(context.Context, health.Probe) error { return refused }}
		for range 2 * budget {
			if err := o.Try(t.Context(), nil, atVIP); !errors.Is(err, refused) {
				t.Fatalf("a server that refuses: %v", err)
			}
		}
		f := &firewall{closed: true}
		o = f.outside()
		repeat(30*time.Second, func() { byProbe(o) })
		f.closed = false
		if err := o.Try(t.Context(), nil, Target{Host: "vm3", At: atVIP.At, VIP: true}); err != nil {
			t.Errorf("the next holder: %v", err)
		}
	})
}
