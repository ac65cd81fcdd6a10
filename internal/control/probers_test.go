package control

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestTheLastProbersAreRememberedAndNoMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Probers
		var want []Prober
		for i := range 2 * maxProbers {
			time.Sleep(time.Second)
			p.note(&http.Request{RemoteAddr: fmt.Sprintf("10.0.0.%d:4000", i)})
			want = append([]Prober{{fmt.Sprintf("10.0.0.%d", i), time.Now()}}, want...)
		}
		want = want[:maxProbers]
		if d := cmp.Diff(want, p.Last()); d != "" {
			t.Errorf("-want +got:\n%s", d)
		}
		time.Sleep(time.Second)
		p.note(&http.Request{RemoteAddr: "[::ffff:10.0.0.12]:4001"}) // as a socket for both versions of IP writes it
		if last := p.Last(); len(last) != maxProbers || last[0] != (Prober{"10.0.0.12", time.Now()}) {
			t.Errorf("a prober that asks again is not the newest of %d: %v", maxProbers, last)
		}
	})
}

func TestTheProbeScheduleIsThatOfTheLoadBalancer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Probers
		asks := func(from string) { p.note(&http.Request{RemoteAddr: from + ":4000"}) }
		is := func(what, address string, interval, next time.Duration) {
			t.Helper()
			if a, i, n := p.Rhythm(); a != address || i != interval || n != next {
				t.Errorf("%s: %q each %v, the next in %v; want %q, %v and %v", what, a, i, n, address, interval, next)
			}
		}
		is("nobody asks", "", 0, 0)
		for second := range 32 {
			if second%5 == 0 && second != 25 { // one probe is lost
				asks("168.63.129.16")
			}
			if second%15 == 1 {
				asks("10.0.0.9")
			}
			if second == 4 {
				is("one probe", "", 0, 0)
			}
			time.Sleep(time.Second)
		}
		is("after a lost probe", "168.63.129.16", 5*time.Second, 3*time.Second)
		time.Sleep(8 * time.Second)
		is("the load balancer has stopped", "10.0.0.9", 15*time.Second, 6*time.Second)
		time.Sleep(time.Minute)
		is("all have stopped", "", 0, 0)
	})
}
