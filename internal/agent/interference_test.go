package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/diag"
)

func warningOf(i Interference) string { return strings.Join(diag.Lines(i.Diagnostics(i.Last)), "; ") }

func TestWhoPutsTheAddressOnThisHostIsCounted(t *testing.T) {
	inBubble(t, func(t *testing.T, h *host) {
		for range 3 {
			if got := warningOf(h.agent.State().Interference); got != "" {
				t.Errorf("too early: %s", got)
			}
			h.set(func() { h.stray = "42.159.241.126/24 on eth0" })
			h.drift <- struct{}{}
			time.Sleep(time.Millisecond)
			h.set(func() {
				if h.stray != "" {
					t.Error("it was left there")
				}
			})
		}
		if got := warningOf(h.agent.State().Interference); !strings.Contains(got, "3 times") || !strings.Contains(got, "put 42.159.241.126/24 on eth0") {
			t.Errorf("the state says %q", got)
		}
	})
}

func TestWhoeverWorksAgainstVipdIsNamedAndNobodyElse(t *testing.T) {
	lease := LeaseChanged{Held: true, Leading: true, Term: 3}
	for _, c := range []struct {
		name   string
		before []Event
		drift  Drifted
		want   string
	}{
		{"takes the address off the holder", []Event{lease, Bound{}}, Drifted{Missing: true}, "removed a VIP while this host held it"},
		{"the link of the holder went", []Event{lease, Bound{}, Bindable{Err: "the interface is down"}}, Drifted{Missing: true}, ""},
		{"an obstacle kept it away", []Event{lease, Bound{}, Bindable{Err: "in two groups"}, Bindable{}}, Drifted{Missing: true}, ""},
		{"puts the address on another host", nil, Drifted{Strays: []string{"192.0.2.1/24 on eth0"}}, "put 192.0.2.1/24 on eth0"},
		{"puts it on the holder", []Event{lease, Bound{}}, Drifted{Strays: []string{"192.0.2.1/24 on eth0"}}, ""},
		{"something else changes", nil, Drifted{}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, now := State{}, time.Date(2026, 11, 23, 3, 0, 0, 0, time.UTC)
			for _, e := range append([]Event{GateChecked{}, HealthChanged{Healthy: true}}, append(c.before, c.drift, c.drift, c.drift)...) {
				s, _ = Step(s, e, now)
			}
			if changes := s.Interference.Ever; (changes == 3) != (c.want != "") {
				t.Errorf("%d changes were counted", changes)
			}
			if got := warningOf(s.Interference); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
