package dirty

import (
	"context"
	"slices"
	"testing"
)

// failedUnit is the report of a group without fencing in which the stop of one item has failed.
func failedUnit(name string) Report {
	r := plain(failed())
	r.Listed = []string{name}
	r.Items = map[string]Item{name: {State: MayRun, Failure: "busy"}}
	return r
}

func TestFailedStopOfASilentHostCountsOnlyWithFencingOrStorage(t *testing.T) {
	fenced := failedUnit("app.service")
	fenced.Exclusive = true
	fenced.Fenced = true
	for name, c := range map[string]struct {
		old, successor Report
		want           string
	}{
		"neither":                         {failedUnit("app.service"), plain(marked()), ""},
		"a mount in the old file":         {failedUnit("srv.mount"), plain(marked()), "vm1 silent: busy"},
		"an OCF resource in the old file": {failedUnit("disk"), plain(marked()), "vm1 silent: busy"},
		"fencing in the old file":         {fenced, plain(marked()), "vm1 silent: busy"},
		"storage in the successor's file": {failedUnit("app.service"), marked(), "vm1 silent: busy"},
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				s.vm1.tell("", c.old)
				s.vm2.finds("", c.successor, "vm1 failed: busy")
				s.vm1.silent = true
				s.vm2.finds("", c.successor, c.want)
			})
		})
	}
}

func TestEndingHostRecordsAFailedStopOnlyWithFencingOrStorage(t *testing.T) {
	for exclusive, want := range map[bool]string{false: "", true: "vm1 failed: busy"} {
		inSite(t, func(s *site) {
			r := failedUnit("app.service")
			r.Exclusive = exclusive
			s.vm1.tell("", r)
			r.Ending = true
			s.vm1.tell("", r)
			successor := plain(marked())
			successor.Listed = r.Listed
			s.vm2.finds("", successor, want)
			s.vm1.in("").End()
			s.vm2.finds("", successor, want)
		})
	}
}

// A question that was cancelled says nothing about its host.
func TestCancelledSurveyLeavesAFailedStopOnRecord(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", failedUnit("app.service"))
		s.vm1.silent = true
		g := s.vm2.in("")
		g.Report(plain(marked()))
		ctx, cancel := context.WithCancel(s.t.Context())
		cancel()
		_, err := g.Survey(ctx, nil)
		if err == nil || len(g.proofs) > 0 {
			t.Errorf("%d proofs wait for the log after the error %v", len(g.proofs), err)
		}
	})
}

func TestFailedStopDoesNotLapseForAHostWithoutTheLease(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", failedUnit("app.service"))
		s.vm1.silent = true
		s.vm2.leaseLost = true
		s.vm2.finds("", plain(marked()), "vm1 silent: busy")
	})
}

func TestFailedStopDoesNotLapseIfTheGroupsLogShowsFencingOrStorage(t *testing.T) {
	for name, evidence := range map[string]func(*site){
		"a holder without a release": func(s *site) { s.unreleased = []Identity{s.vm1.identity()} },
		"a resource in its record":   func(s *site) { s.vm1.stopFailure = tag + "busy" },
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				s.vm1.tell("", failedUnit("app.service"))
				s.vm1.silent = true
				evidence(s)
				s.vm2.finds("", plain(marked()), "vm1 silent: busy")
			})
		})
	}
}

func TestLapseTakesOnlyThatFailureOffTheRecord(t *testing.T) {
	inSite(t, func(s *site) {
		running := serving()
		running.Listed = []string{"app.service"}
		running.Items = map[string]Item{"app.service": {State: MayRun}}
		s.vm1.tell("", failedUnit("app.service"))
		s.vm1.tell("other", failedUnit("other.service"))
		s.vm1.tell("running", running)
		s.vm1.silent = true
		successor := plain(marked())
		successor.Listed = running.Listed
		s.vm2.finds("", successor, "")
		if err := s.vm2.in("").recordProofs(s.t.Context()); err != nil {
			t.Fatal(err)
		}
		r := s.records[0]
		var groups []string
		for _, run := range r.Runs {
			groups = append(groups, run.Group)
		}
		if !slices.Equal(groups, []string{"other", "running"}) || r.Presumed != r.Number {
			t.Errorf("the record is %+v", r)
		}
	})
}
