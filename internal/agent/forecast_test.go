package agent

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/election/cluster"
)

func TestSuccessorIsWhoWouldGetTheAddressesOnOrder(t *testing.T) {
	tests := map[string]struct {
		change func(*cluster.Status)
		target string
		want   string // the successor, or the error
	}{
		"the best":     {func(*cluster.Status) {}, "", "vm3"},
		"a named one":  {func(*cluster.Status) {}, "vm2", "vm2"},
		"nobody":       {func(*cluster.Status) {}, "vm9", `there is no member "vm9"`},
		"a silent one": {func(s *cluster.Status) { s.Members[2].Contact = time.Minute }, "vm3", "vm3 can't take over: unreachable for more than 1s"},
		"others ill":   {func(s *cluster.Status) { s.Members[1].Healthy, s.Members[2].Healthy = false, false }, "", "no other healthy member is in contact"},
		"frozen":       {func(s *cluster.Status) { s.Frozen = &cluster.Freeze{By: "vm1"} }, "vm2", "switchovers are frozen in this cluster"},
		"cut off":      {func(s *cluster.Status) { s.Reachable = -1 }, "", "this host does not know which members are reachable: there is no leader now"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := threeMembers()
			test.change(&s)
			got, err := Successor(s, test.target)
			if err != nil {
				got = err.Error()
			}
			if got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestForecast(t *testing.T) {
	frozen := func(s *cluster.Status) { s.Frozen = &cluster.Freeze{By: "vm1"} }
	preempts := func(s *cluster.Status) { s.Members[2].Preempt = true }
	paused := func(i int) func(*cluster.Status) {
		return func(s *cluster.Status) {
			m := &s.Members[i]
			m.Paused, m.Healthy, m.Able, m.Reason = true, false, m.ID == s.Leader.ID, "paused by an operator"
		}
	}
	sick := []string{"web@vm2", "web@vm3"}
	best := "it is the best of the remaining hosts (priority 150)"
	tests := map[string]struct {
		change  func(*cluster.Status)
		suppose Suppose
		want    string // the next holder, the reason, and "planned" for a planned move
	}{
		"nothing":            {nil, Suppose{}, "vm1: it is healthy"},
		"the holder is lost": {nil, Suppose{Lose: []string{"vm1"}}, "vm3: " + best},
		"two are lost":       {nil, Suppose{Lose: []string{"vm1", "vm3"}}, ": 1 of 3 voters would be left, and 2 are needed"},
		"its check fails": {
			nil,
			Suppose{Fail: []string{"web@vm1"}},
			"vm3: vm1 is unhealthy: web fails; it is the best of the others (priority 150), planned",
		},
		"a weighted one fails": {nil, Suppose{Fail: []string{"disk@vm1"}}, "vm1: it is healthy"},
		"the best is worse now": {
			nil,
			Suppose{Lose: []string{"vm1"}, Fail: []string{"disk@vm3", "net@vm3"}},
			"vm2: it is the best of the remaining hosts (priority 100)",
		},
		"the holder is paused": {
			nil,
			Suppose{Pause: []string{"vm1"}},
			"vm3: vm1 is paused by an operator; it is the best of the others (priority 150), planned",
		},
		"it is paused, and others unhealthy": {nil, Suppose{Pause: []string{"vm1"}, Fail: sick}, "vm1: it is paused by an operator, but no other host is healthy"},
		"it was paused, others unhealthy":    {paused(0), Suppose{Fail: sick}, "vm1: it is paused by an operator, but no other host is healthy"},
		"frozen and paused":                  {frozen, Suppose{Pause: []string{"vm1"}}, "vm1: it is paused by an operator, but the cluster is frozen"},
		"all are paused and one is lost":     {paused(1), Suppose{Pause: []string{"vm3"}, Lose: []string{"vm1"}}, ": none of the remaining hosts is eligible"},
		"all fail": {
			nil,
			Suppose{Fail: append(sick, "web@vm1")},
			"vm1: it is unhealthy: web fails, but no other host is healthy; it keeps the VIPs, unless `all_unhealthy: release` is set",
		},
		"all others fail and the holder is lost": {
			nil, Suppose{Lose: []string{"vm1"}, Fail: sick}, "vm3: no host is healthy; it holds as the last resort, unless `all_unhealthy: release` is set",
		},
		"others can't": {func(s *cluster.Status) {
			s.Members[1].Witness, s.Members[1].Able, s.Members[1].Healthy = true, false, false
			paused(2)(s)
		}, Suppose{Lose: []string{"vm1"}}, ": none of the remaining hosts is eligible"},
		"frozen":           {frozen, Suppose{Fail: []string{"web@vm1"}}, "vm1: it is unhealthy: web fails, but the cluster is frozen"},
		"frozen and lost":  {frozen, Suppose{Lose: []string{"vm1"}}, "vm3: " + best},
		"nobody holds now": {func(s *cluster.Status) { s.Leader = cluster.Member{} }, Suppose{}, "vm3: " + best},
		"one is silent": {
			func(s *cluster.Status) { s.Members[2].Contact = time.Minute },
			Suppose{Fail: []string{"web@vm1"}},
			"vm2: vm1 is unhealthy: web fails; it is the best of the others (priority 100), planned",
		},
		"one has never been heard": {
			func(s *cluster.Status) { s.Members[2].Contact = -1 },
			Suppose{Lose: []string{"vm1"}},
			": 1 of 3 voters would be left, and 2 are needed",
		},
		"a better one preempts": {preempts, Suppose{}, "vm3: it preempts: vm3 has priority 150, vm1 has 100, planned"},
		"it does once it is better": {
			func(s *cluster.Status) { s.Members[1].Preempt = true },
			Suppose{Fail: []string{"disk@vm1"}},
			"vm2: it preempts: vm2 has priority 100, vm1 has 60, planned",
		},
		"not while frozen":         {func(s *cluster.Status) { preempts(s); frozen(s) }, Suppose{}, "vm1: it is healthy"},
		"not during its hold-down": {func(s *cluster.Status) { preempts(s); s.Members[2].HoldDown = time.Now() }, Suppose{}, "vm1: it is healthy"},
		"a hold-down delays no failover by weight": {
			func(s *cluster.Status) { preempts(s); s.Members[2].HoldDown = time.Now() },
			Suppose{Fail: []string{"disk@vm1"}},
			"vm3: it preempts: vm3 has priority 150, vm1 has 60, planned",
		},
		"not after its service has failed": {func(s *cluster.Status) { preempts(s); s.Members[2].ServiceFailed = true }, Suppose{}, "vm1: it is healthy"},
		"an idle host before a stuck one": {
			func(s *cluster.Status) { s.Members[2].SlowHook = "BACKUP" },
			Suppose{Lose: []string{"vm1"}, Fail: []string{"disk@vm3"}},
			"vm2: it is the best of the remaining hosts (priority 100)",
		},
		"the holder is unable": {
			func(s *cluster.Status) {
				s.Members[0].Able, s.Members[0].Healthy, s.Members[0].Reason = false, false, "stopping"
			},
			Suppose{Fail: sick},
			"vm3: vm1 is ineligible: stopping; it is the best of the others (priority 150), planned",
		},
		"nobody is able": {
			func(s *cluster.Status) {
				for i := range s.Members {
					s.Members[i].Able, s.Members[i].Healthy, s.Members[i].Reason = false, false, "released"
				}
			},
			Suppose{},
			": vm1 is ineligible: released, and no other host can hold",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := threeMembers()
			if test.change != nil {
				test.change(&s)
			}
			before := s.Members[0].Checks[0]
			f, err := test.suppose.Forecast(s)
			if err != nil {
				t.Fatal(err)
			}
			got := f.After + ": " + f.Why
			if f.Planned {
				got += ", planned"
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("(-want +got)\n%s", diff)
			}
			if s.Members[0].Checks[0] != before {
				t.Error("what was only supposed has got into the status")
			}
		})
	}
}

// A priority goes no higher than 254. What a check adds beyond 254 is not taken away when the check
// fails.
func TestForecastCountsFromThePriorityBeforeTheChecks(t *testing.T) {
	for name, test := range map[string]struct{ base, priority, want int }{
		"clamped":     {250, 254, 250},
		"not clamped": {150, 170, 150},
	} {
		s := threeMembers()
		s.Members[0].Base, s.Members[0].Priority = test.base, test.priority
		f, err := Suppose{Fail: []string{"net@vm1"}}.Forecast(s)
		if err != nil || f.Members[0].Priority != test.want {
			t.Errorf("%s: %d, %v; want %d", name, f.Members[0].Priority, err, test.want)
		}
	}
}

func TestForecastRefusesWhatIsNotThere(t *testing.T) {
	for want, suppose := range map[string]Suppose{
		`there is no member "vm9"`:         {Lose: []string{"vm9"}},
		`"web" does not say on which host`: {Fail: []string{"web"}},
		`vm1 has no check "wbe"`:           {Fail: []string{"wbe@vm1"}},
		`there is no member "vm8"`:         {Pause: []string{"vm8"}},
		`there is no member "vm7"`:         {Fail: []string{"web@vm7"}},
	} {
		_, err := suppose.Forecast(threeMembers())
		if _, unknown := errors.AsType[*cluster.UnknownError](err); !unknown || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	s := threeMembers()
	s.Reachable = -1
	if _, err := (Suppose{}).Forecast(s); !errors.Is(err, cluster.ErrNoLeader) {
		t.Errorf("without a leader to ask: %v", err)
	}
}

// threeMembers returns a cluster with the holder vm1, with vm2, and with vm3, which has a higher
// priority.
func threeMembers() cluster.Status {
	s := cluster.Status{ID: "id-vm1", Cluster: "c", Detect: time.Second, Needed: 2, Reachable: 3}
	for _, name := range []string{"vm1", "vm2", "vm3"} {
		s.Members = append(s.Members, cluster.MemberStatus{
			Voter: true,
			Name:  name, ID: "id-" + name, Able: true, Healthy: true, Priority: 100, Base: 80,
			Checks: []cluster.Check{{Name: "web", Healthy: true}, {Name: "disk", Healthy: true, Weight: -40}, {Name: "net", Healthy: true, Weight: 20}},
		})
	}
	s.Members[2].Priority, s.Members[2].Base = 150, 130
	s.Leader = s.Members[0].Member
	s.Holding = &cluster.Holding{Held: true}
	return s
}
