package agent

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// service is an event of the rule for the service in a scenario.
func (s *scenario) service(t *testing.T, word, rest string) Event {
	switch word {
	case "survey": // such as vm1:silent:busy
		e := Claimed{Term: s.state.Lease.Term}
		for host := range strings.FieldsSeq(rest) {
			parts := append(strings.Split(host, ":"), "")
			finding := slices.Index([]string{"silent", "returning", "mute", "stopping", "failed", "serving", "unverified"}, parts[1])
			if finding < 0 {
				t.Fatalf("unknown finding in %q", host)
			}
			e.Dirty = append(e.Dirty, dirty.Suspect{
				ID: parts[0], Name: parts[0], Finding: dirty.Finding(finding),
				Failure: parts[2], Limit: time.Minute,
			})
		}
		return e
	case "observe":
		e := Observed{
			Inherited: strings.Contains(rest, "inherited"), Suspects: strings.Contains(rest, "suspects"),
			Recovered: rest == "recovered", Halted: rest == "halted",
		}
		e.Awaited, e.Hooked, e.QuorumEnding = rest == "awaited", strings.Contains(rest, "hooked"), rest == "deserted"
		if strings.Contains(rest, "failed") {
			e.Items = map[string]dirty.Item{"disk": {State: dirty.MayRun, Failure: "disk did not stop", OCF: true}}
		}
		if rest == "stray" {
			e.Items = map[string]dirty.Item{"disk": {State: dirty.MayRun, OCF: true}}
		}
		return e
	case "needed":
		return Fenced{Term: s.fencing, Err: dirty.ErrNeeded.Error(), Needed: true}
	case "cancelled":
		return Fenced{Term: s.fencing, Err: "cancelled", Void: true}
	case "confirm":
		return StopConfirmed{}
	case "remove":
		return RemovalAsked{Request: 9}
	case "reached":
		return ReachedVIP{}
	case "units-fail":
		return HookDone{Role: s.state.Hook.Role, Err: rest, OfUnits: true}
	case "says":
		s.trace = append(s.trace, "  the holder says: "+s.state.Holding(s.now).Failure)
		return Waited{ID: -1}
	}
	return nil
}

func describeRun(x SetRun) string {
	text := "service " + [...]string{"unknown", "stopped", "may run"}[x.Service]
	for _, part := range []struct {
		set  bool
		text string
	}{
		{x.Presumed, "presumed"},
		{x.Failure != "", x.Failure},
		{x.Serves, "serves"},
		{x.Marked, "marked"},
		{x.Permit, strings.TrimSpace("permit " + strings.Join(x.Listed, " "))},
	} {
		if part.set {
			text += ", " + part.text
		}
	}
	return text
}

func TestRunFollowsFromTheRecordOfARestart(t *testing.T) {
	failed := Hook{Role: Backup, Err: "exit status 1"}
	for i, c := range []struct {
		hook    Hook
		started bool
		want    Run
	}{
		{Hook{}, false, Run{}},
		{Hook{Role: Backup}, false, Run{Service: dirty.Stopped}},
		{Hook{Role: Backup, Err: "busy", OfUnits: true}, false, Run{Service: dirty.Stopped}},
		{Hook{Role: Master}, false, Run{Service: dirty.MayRun}},
		{failed, false, Run{}},
		{failed, true, Run{Service: dirty.MayRun, Failure: "the BACKUP hook failed: exit status 1"}},
	} {
		got := State{Hook: c.hook}.WithRun(c.started).Resumed(time.Now())
		if got.Run.Service != c.want.Service || got.Run.Failure != c.want.Failure || got.MayRun() != (c.want.Service == dirty.MayRun) {
			t.Errorf("case %d: got %+v", i, got.Run)
		}
	}
}

// A new machine may have taken the name of a host that is still on record.
func TestFenceOfOneHostProvesNothingAboutItsNamesake(t *testing.T) {
	old, other := cluster.Member{ID: "1", Name: "vm1"}, cluster.Member{ID: "2", Name: "vm1"}
	s := State{Lease: Lease{Term: 7}, Fencing: Fencing{Unfenced: []cluster.Member{old, other}, Target: old, Running: true}}
	if after, _ := Step(s, Fenced{Term: 7}, time.Now()); len(after.Fencing.Unfenced) != 1 {
		t.Errorf("still to fence are %+v", after.Fencing.Unfenced)
	}
}

// A reload can add to a service that is up.
func TestHolderTellsItsPeersOfALongWaitForProof(t *testing.T) {
	now := time.Now()
	s := State{Lease: Lease{Held: true}, Hook: Hook{Role: Master}, Addresses: Addresses{Complete: true}, Gate: Gate{Armed: true}}
	s.Health.Known, s.Health.Healthy = true, true
	for long, want := range map[bool]time.Duration{false: 0, true: time.Minute} {
		s.Clearance = Clearance{Began: now.Add(-time.Minute), Long: long}
		if h := s.Holding(now); !h.Held || h.Starting != want {
			t.Errorf("long: %t; got %+v", long, h)
		}
	}
}

func TestBackoffIsShortWhileNobodyServes(t *testing.T) {
	now := time.Now()
	s := State{Backoff: Backoff{Failures: 5, Until: now.Add(time.Hour)}}
	after, _ := Step(s, Observed{Unserved: true}, now)
	if !after.BackoffEnd().Before(s.BackoffEnd()) {
		t.Errorf("it ends at %v, as before", after.BackoffEnd())
	}
}
