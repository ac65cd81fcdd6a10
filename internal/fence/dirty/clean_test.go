package dirty

import (
	"reflect"
	"slices"
	"testing"
	"time"
)

// The tests in this file are about hosts that have been seen clean, and about the age of what a host has seen.

func fenced(r Report) Report { r.Fenced = true; return r }

// held makes vm1 a holder of term 3 without a release.
func (s *site) held(r Report) {
	s.vm1.tell("", r)
	s.vm1.held, s.unreleased = 3, []Identity{s.vm1.identity()}
}

func TestHolderThatRecordedItsStopIsNotFenced(t *testing.T) {
	for name, c := range map[string]struct {
		then func(*machine)
		want string
	}{
		"it has stopped": {func(m *machine) {
			m.in("").Report(fenced(clean()))
			_, _ = m.keeper.syncWatchdog()
			m.tell("", fenced(clean()))
		}, ""},
		"it has booted":     {func(m *machine) { m.start("second"); m.tell("", fenced(clean())) }, ""},
		"it has held since": {func(m *machine) { m.tell("", fenced(clean())); m.held = 4 }, "vm1 silent"},
		"it has lost its fencing": {func(m *machine) {
			m.in("").Report(clean())
			_, _ = m.keeper.syncWatchdog()
			m.tell("", clean())
		}, "vm1 silent"},
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				s.held(fenced(marked()))
				_, _ = s.vm1.keeper.syncWatchdog()
				s.vm1.after(0, 0, 0)
				c.then(s.vm1)
				s.vm1.silent = true
				if s.vm2.finds("", marked(), c.want); (len(s.unreleased) == 0) != (c.want == "") {
					t.Errorf("the holders without a release are %v", s.unreleased)
				}
			})
		})
	}
}

func TestTenureIsThatOfAGroupWithFencingAndOfItsPresentAgent(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.in("").End()
		if s.vm1.tell("", fenced(unprobed())); len(s.records[0].Tenures) > 0 {
			t.Errorf("the log has %+v", s.records[0])
		}
	})
}

func TestFenceIsGivenUpOnceTheHostHasRecordedItsStop(t *testing.T) {
	inSite(t, func(s *site) {
		s.held(fenced(serving()))
		s.vm1.silent = true
		s.vm2.finds("", marked(), "vm1 silent")
		time.AfterFunc(time.Second, func() { s.vm1.tell("", fenced(clean())) })
		if !s.vm2.awaitProof(s.vm1, time.Minute) {
			t.Error("the fence has gone on")
		}
	})
}

func TestMachineThatJoinsAgainAnswersForItsFormerID(t *testing.T) {
	rejoin := func(s *site, r Report) {
		s.held(serving())
		s.vm1.formerID, s.vm1.ID = s.vm1.ID, "id-new"
		s.vm1.start("first")
		s.vm1.tell("", unprobed())
		s.vm1.tell("", r)
	}
	inSite(t, func(s *site) {
		rejoin(s, clean())
		s.vm1.finds("", marked(), "")
		s.vm1.tell("", clean())
		if s.vm2.finds("", marked(), ""); len(s.unreleased) > 0 {
			t.Error("its former ID has no release")
		}
	})
	inSite(t, func(s *site) {
		rejoin(s, failed())
		if h := s.vm2.finds("", marked(), "vm1 failed: busy"); h[0].ID != "id-new" {
			t.Errorf("the fence is for %+v", h[0])
		}
		s.vm2.in("").Fenced("id-new")
		s.vm2.releaseErr, s.releases = errDown, 0
		if s.vm2.finds("", marked(), "record a fence: no answer"); s.releases != 1 {
			t.Errorf("it has gone on, with %d recorded releases", s.releases)
		}
		s.vm1.silent, s.vm2.releaseErr = true, nil
		s.vm2.finds("", marked(), "")
	})
}

func TestSurveyWaitsForAProbeFromAfterTheMark(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", clean())
		s.vm1.doubted = []string{"disk"}
		time.Sleep(time.Hour)
		began := time.Now()
		s.vm2.in("").Report(withOCF(marked()))
		time.Sleep(time.Second)
		s.vm2.finds("", withOCF(marked()), "vm1 stopping")
		if !slices.Equal(s.vm1.probes, []probe{{began, false}}) {
			t.Errorf("vm1 was asked for %v, and the mark is of %v", s.vm1.probes, began)
		}
		s.vm1.doubted = nil
		s.vm2.finds("", withOCF(marked()), "")
	})
}

func TestRunningHasEachHostProbeAgain(t *testing.T) {
	inSite(t, func(s *site) {
		both := []*machine{s.vm2, s.vm1}
		for _, m := range both {
			m.tell("", clean())
			m.doubted = []string{"disk"}
		}
		since := time.Now()
		time.Sleep(time.Second)
		hosts, err := s.vm2.in("").Running(s.t.Context(), since)
		if len(hosts) != 2 || err != nil {
			t.Fatalf("got %+v, %v", hosts, err)
		}
		for i, m := range both {
			if hosts[i].Finding != Unverified || !slices.Equal(m.probes, []probe{{since, true}}) {
				t.Errorf("got %+v, and it was asked for %v", hosts[i], m.probes)
			}
		}
	})
}

func TestHostThatBootsAndFailsAgainHasItsWatchdogOnRecord(t *testing.T) {
	withWatchdogs(t, func(s *site, freeze func()) {
		freeze()
		s.takeOver()
		for boot, want := range [][]string{nil, {"disk"}} {
			s.vm1.dog.PowerOff()
			s.vm1.start(string(rune('a' + boot)))
			s.vm1.tell("", changed(unprobed(), func(r *Report) { r.Term = 0 }))
			if first, second := s.vm1.in("").TakeReset(), s.vm1.in("").TakeReset(); !slices.Equal(first, want) || second != nil {
				t.Errorf("boot %d: it was reset for %q, and then for %q", boot, first, second)
			}
			s.vm1.in("").Report(changed(failed(), func(r *Report) { r.Term = 0 }))
			_, _ = s.vm1.keeper.syncWatchdog()
			_, _ = s.vm1.keeper.sync(s.t.Context())
			s.vm2.finds("", marked(), "vm1 resetting")
		}
	})
}

func TestCleanRecordDoesNotEraseTheFailureOfAHostWithARelease(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", fenced(marked()))
		s.vm1.tell("", fenced(clean()))
		s.vm1.addresses = nil
		s.vm1.tell("web", hooksOnly(serving()))
		s.vm1.silent, s.vm1.stopFailure = true, tag+"busy"
		if s.vm2.finds("", marked(), "vm1 silent: busy"); s.releases > 0 {
			t.Error("its release was recorded")
		}
	})
}

func TestAnswerNamesTheDoubtedItemsOnlyIfItIsAskedTo(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("db", clean())
		s.vm1.doubted = []string{"disk"}
		want := []Run{{Group: "db", Items: s.vm1.doubted, Hosts: s.vm1.hosts}}
		if asked, not := s.vm1.in("db").Answer(Question{Age: 1}), s.vm1.in("db").Answer(Question{}); !reflect.DeepEqual(asked.Doubted, want) || not.Doubted != nil {
			t.Errorf("got %+v and %+v", asked, not)
		}
		if hosts, err := s.vm2.in("").Survey(s.t.Context(), nil); hosts != nil || err != nil {
			t.Errorf("before the first report: %v, %v", hosts, err)
		}
	})
}

func TestGuardedItemOfThisBootStaysOnRecordWithoutTheNote(t *testing.T) {
	withWatchdogs(t, func(s *site, freeze func()) {
		freeze()
		s.vm1.dog.PowerOff()
		s.vm1.start("first")
		s.vm1.tell("", unprobed())
		if runs := s.vm1.Records()[0].Runs; len(runs) != 1 || len(runs[0].Items) != 1 || runs[0].Watchdog != 0 {
			t.Errorf("the log has %+v", runs)
		}
	})
}
