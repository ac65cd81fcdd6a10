package agent

import (
	"slices"
	"testing"
	"time"
)

// restartedHolder returns the first state of a holder's new process, whose service waits for a second.
func restartedHolder(now time.Time) State {
	before := State{
		Lease: Lease{Held: true, Leading: true, Term: 4}, Health: Health{Known: true, Healthy: true}, Gate: Gate{Armed: true},
		Addresses: Addresses{Bound: true, Complete: true}, Hook: Hook{Role: Master, Term: 4, Wanted: Master, WantedTerm: 4},
	}
	return Config{Resume: new(before.Resumed(now.Add(time.Second)))}.initialState()
}

func disturbsClients(a Action) bool {
	switch a.(type) {
	case RunHook, ResetConnections, Unbind:
		return true
	}
	return false
}

func TestRestartCarriesServiceOnlyIfNoOtherHostHasHeld(t *testing.T) {
	type step struct {
		after time.Duration
		event Event
	}
	ending, lost := step{0, LeaseChanged{Held: true, Ending: true, Term: 4}}, step{0, LeaseChanged{Term: 4}}
	next := step{0, LeaseChanged{Held: true, Leading: true, Term: 5}}
	for name, c := range map[string]struct {
		steps     []step
		disturbed bool
	}{
		"in time":             {[]step{next, {0, Tick{}}}, false},
		"late":                {[]step{ending, lost, next}, false},
		"unhealthy":           {[]step{{0, HealthChanged{Reason: "down"}}, lost, next}, false},
		"too late":            {[]step{lost, {time.Second, Tick{}}}, true},
		"started too late":    {[]step{{time.Second, lost.event}}, true},
		"superseded":          {[]step{{0, LeaseChanged{Term: 4, Superseded: true}}}, true},
		"a term in between":   {[]step{lost, {0, LeaseChanged{Held: true, Leading: true, Term: 6}}}, true},
		"a raised term":       {[]step{next, {0, Tick{}}, {0, LeaseChanged{Held: true, Leading: true, Term: 90, RaisedFrom: 5}}, {0, Tick{}}}, false},
		"raised from another": {[]step{next, {0, Tick{}}, {0, LeaseChanged{Held: true, Leading: true, Term: 90, RaisedFrom: 7}}}, true},
		"a loss after it all": {[]step{next, {0, Tick{}}, {0, LeaseChanged{Term: 5}}}, true},
	} {
		t.Run(name, func(t *testing.T) {
			now, disturbed := time.Now(), false
			s := restartedHolder(now)
			for _, step := range c.steps {
				var actions []Action
				s, actions = Step(s, step.event, now.Add(step.after))
				disturbed = disturbed || slices.ContainsFunc(actions, disturbsClients)
			}
			if disturbed != c.disturbed {
				t.Errorf("the service is disturbed: %t, want %t", disturbed, c.disturbed)
			}
		})
	}
}

// The new process never runs the holder checks, so their last result must not outlast the backoff.
func TestRestartThatLosesTheLeaseForgetsAFailedService(t *testing.T) {
	now := time.Now()
	s := restartedHolder(now)
	s.Policy.HolderChecks, s.Service.Failure = true, "the service check failed"
	s.Backoff = Backoff{Failure: s.Service.Failure, Until: now.Add(firstBackoff), Failures: 1, Service: true}
	s, _ = Step(s, LeaseChanged{Term: 4, Superseded: true}, now)
	if s, _ = Step(s, Tick{}, now.Add(time.Hour)); s.Backoff.Failure != "" {
		t.Errorf("it still backs off: %s", s.Backoff.Failure)
	}
}

// The service is carried into the next term as it is, so nothing else would notice the failure.
func TestStartThatFailsBetweenTheLeasesOfARestartBeginsABackoff(t *testing.T) {
	now := time.Now()
	s := State{
		Gate: Gate{Armed: true}, Health: Health{Known: true, Healthy: true}, Lease: Lease{Term: 3}, Addresses: Addresses{Bound: true, Complete: true},
		Hook: Hook{Role: Master, Wanted: Master, Term: 3, WantedTerm: 3, Running: true}, Restart: Restart{Term: 3, Until: now.Add(time.Second)},
	}
	s, _ = Step(s, HookDone{Role: Master, Err: "exit status 1"}, now)
	if !s.inGrace() || s.Backoff.Failure == "" {
		t.Errorf("it waits for the lease: %t; the backoff is %+v", s.inGrace(), s.Backoff)
	}
}
