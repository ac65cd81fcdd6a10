package cluster

import (
	"slices"
	"testing"
	"time"
)

func TestPreemptionIsDampedOnlyBesideAWorkingHolder(t *testing.T) {
	fails := func(name string, weight int) Check { return Check{Name: name, Weight: weight} }
	passes := func(name string, weight int) Check { return Check{Name: name, Weight: weight, Healthy: true} }
	for name, c := range map[string]struct {
		holder, own []Check
		want        bool
	}{
		"no checks":                        {},
		"both pass":                        {[]Check{passes("web", -30)}, []Check{passes("web", -30)}, false},
		"both fail":                        {[]Check{fails("web", -30)}, []Check{fails("web", -30)}, false},
		"only the candidate fails":         {[]Check{passes("web", -30)}, []Check{fails("web", -30)}, false},
		"a negative weight":                {[]Check{fails("web", -30)}, []Check{passes("web", -30)}, true},
		"a positive weight":                {[]Check{fails("web", 30)}, []Check{passes("web", 30)}, true},
		"only the holder has the check":    {[]Check{fails("web", -30)}, nil, true},
		"another check fails on both":      {[]Check{fails("disk", -5), fails("web", -30)}, []Check{fails("disk", -5), passes("web", -30)}, true},
		"the holder's service is starting": {[]Check{{Name: "app", Holder: true}}, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			holder := Member{ID: "vm1", Able: true, Healthy: true, Checks: c.holder}
			m := Member{ID: "vm2", Able: true, Healthy: true, Preempt: true, Priority: 150, Checks: c.own}
			failed, stuck, lower := m, m, m
			failed.ServiceFailed, stuck.SlowHook, lower.Priority = true, "BACKUP", 50
			if !m.Preempts(holder, false) || stuck.Preempts(holder, false) || lower.Preempts(holder, false) {
				t.Error("of an idle, a stuck and a lower member, exactly the first should preempt")
			}
			if held, dead := m.Preempts(holder, true), failed.Preempts(holder, false); held != c.want || dead != c.want {
				t.Errorf("preempts in its hold-down: %t; after its service has failed: %t; want %t", held, dead, c.want)
			}
			now := time.Now()
			s := Status{Leader: holder, Members: []MemberStatus{{Member: m, Voter: true, HoldDown: now.Add(time.Minute)}}}
			if s.Explain(now); s.Members[0].HoldDown.IsZero() != c.want {
				t.Errorf("the status shows the hold-down %v", s.Members[0].HoldDown)
			}
		})
	}
}

func TestCompareRanksRisksBetweenHealthAndPriority(t *testing.T) {
	want := []Member{
		{Name: "idle", Healthy: true, Priority: 10},
		{Name: "failed", Healthy: true, Priority: 20, ServiceFailed: true},
		{Name: "stuck", Healthy: true, Priority: 30, SlowHook: "BACKUP"},
		{Name: "interrupted", Healthy: true, Priority: 40, Cloud: Cloud{Interrupts: true}},
		{Name: "no access", Healthy: true, Priority: 45, NoService: "it cannot reach the provider"},
		{Name: "unhealthy", Able: true, Priority: 50},
	}
	got := slices.Clone(want)
	slices.Reverse(got)
	slices.SortFunc(got, Compare)
	for i := range want {
		if got[i].Name != want[i].Name {
			t.Errorf("place %d: %s, want %s", i+1, got[i].Name, want[i].Name)
		}
	}
}
