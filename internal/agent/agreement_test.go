package agent

import (
	"fmt"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
)

// rival is one of the two hosts of TestAForecastIsWhatTheAgentsThenDo: an agent, whose actions succeed at once.
type rival struct {
	name  string
	state State
	other *rival
	asks  bool // to preempt
}

func (r *rival) take(now time.Time, events ...Event) {
	for len(events) > 0 {
		var actions []Action
		r.state, actions = Step(r.state, events[0], now)
		events = events[1:]
		for _, a := range actions {
			switch a := a.(type) {
			case Bind:
				events = append(events, Bound{})
			case Unbind:
				events = append(events, Unbound{})
			case RunHook:
				events = append(events, HookDone{Role: a.Role})
			case FindSuccessor:
				events = append(events, r.successor(a))
			case Preempt:
				r.asks = true
			}
		}
	}
}

// successor answers as the election does.
func (r *rival) successor(f FindSuccessor) Event {
	to := r.other.member()
	if to.Healthy || to.Able && f.Least == lease.Unwell {
		return Found{Request: f.Request, To: &to}
	}
	return Found{Request: f.Request, Err: errLeaseLost}
}

func (r *rival) member() cluster.Member {
	return r.state.condition().Of(cluster.Member{ID: r.name, Name: r.name})
}

// fails makes a check fail: "web" makes the host unhealthy, "disk" takes 40 from the priority of the
// host.
func (r *rival) fails(now time.Time, check string) {
	r.take(now, HealthChanged{Healthy: check != "web", Checks: checks(check), Reason: "web"})
}

func checks(failing string) []cluster.Check {
	return []cluster.Check{{Name: "web", Healthy: failing != "web"}, {Name: "disk", Healthy: failing != "disk", Weight: -40}}
}

func TestAForecastIsWhatTheAgentsThenDo(t *testing.T) {
	for _, frozen := range []bool{false, true} {
		for _, preempts := range []bool{false, true} {
			for _, holder := range []string{"", "web", "disk", "pause", "pause web"} {
				for _, other := range []string{"", "web", "disk", "pause"} {
					t.Run(fmt.Sprintf("frozen %t, preempt %t, %s@vm1, %s@vm2", frozen, preempts, holder, other), func(t *testing.T) {
						forecastHolds(t, frozen, preempts, map[string]string{"vm1": holder, "vm2": other})
					})
				}
			}
		}
	}
}

// forecastHolds compares a forecast for the holder vm1 with what then happens.
func forecastHolds(t *testing.T, frozen, preempts bool, happens map[string]string) {
	now := time.Date(2026, 11, 27, 12, 0, 0, 0, time.UTC)
	vm1, vm2 := &rival{name: "vm1"}, &rival{name: "vm2", state: State{Policy: Policy{Preempt: preempts}}}
	vm1.other, vm2.other = vm2, vm1
	for _, r := range []*rival{vm2, vm1} {
		r.take(now, GateChecked{}, HealthChanged{Healthy: true, Checks: checks("")})
	}
	vm1.take(now, LeaseChanged{Held: true, Leading: true, Term: 2, Frozen: frozen})

	witness := cluster.Member{ID: "vm3", Name: "vm3", Witness: true, Reason: "a witness"}
	s := cluster.Status{Leader: vm1.member(), Holding: &cluster.Holding{Held: true}, Detect: time.Second, Needed: 2, Reachable: 3}
	for _, m := range []cluster.Member{vm1.member(), vm2.member(), witness} {
		s.Members = append(s.Members, cluster.MemberStatus{Member: m, Voter: true})
	}
	if frozen {
		s.Frozen = &cluster.Freeze{By: "vm3"}
	}
	var f Suppose
	for _, r := range []*rival{vm2, vm1} {
		var what, check string
		if _, _ = fmt.Sscan(happens[r.name], &what, &check); what == "pause" {
			f.Pause = append(f.Pause, r.name)
			r.take(now, PauseChanged{Paused: true})
		} else {
			check = what
		}
		if check != "" {
			f.Fail = append(f.Fail, check+"@"+r.name)
			r.fails(now, check)
		}
	}
	forecast, err := f.Forecast(s)
	if err != nil {
		t.Fatal(err)
	}

	if a, b := vm2.member(), vm1.member(); !frozen && a.Healthy && a.Priority > b.Priority {
		vm2.take(now, LeaseChanged{Term: 2, Preferred: "it is better"}, Tick{})
	}
	got := "vm1"
	if to := vm1.state.Move.To; to != nil {
		got = to.Name
	} else if vm2.asks {
		got = "vm2"
	} else if !vm1.state.mayHold() {
		got = ""
	}
	if forecast.After != got {
		t.Errorf("%q holds, and %q was forecast: %s", got, forecast.After, forecast.Why)
	}
}
