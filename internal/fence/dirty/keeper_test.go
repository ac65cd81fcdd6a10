package dirty

import (
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"testing"
	"time"
)

// inLog checks what another host finds if m is silent.
func (m *machine) inLog(group, want string) {
	m.t.Helper()
	m.silent = true
	m.vm3.finds(group, marked(), want)
	m.vm3.tell(group, clean())
	m.silent = false
}

func TestRecordKeepsItsStoredForm(t *testing.T) {
	const stored = `{"key":"k","number":3,"report":2,"id":"i","name":"vm1","address":"a:1","machine":"m","boot":"b","version":"v","process":"p",` +
		`"runs":[{"group":"db","term":7,"service":true,"addresses":["192.0.2.1"],"items":["disk"],"hosts":["vm1"],` +
		`"failure":"busy","left":true,"watchdog":5}],"tenures":{"db":7},` +
		`"presumed":3,"former":"f"}`
	want := Record{
		"k",
		3,
		2,
		Writer{"i", "vm1", "a:1", "m", "b", "v", "p"},
		[]Run{{"db", 7, true, []string{"192.0.2.1"}, []string{"disk"}, []string{"vm1"}, "busy", true, false, 5}},
		map[string]uint64{"db": 7},
		3,
		"f",
	}
	var got Record
	if err := json.Unmarshal([]byte(stored), &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestLateCleanWriteDoesNotReplaceAMark(t *testing.T) {
	for name, between := range map[string]func(*machine){
		"of this process":      func(*machine) {},
		"of a crashed process": func(m *machine) { m.start("first") },
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				s.vm1.tell("", marked())
				s.delays = true
				s.vm1.tell("", clean())
				s.delays = false
				between(s.vm1)
				s.vm1.finds("", marked(), "")
				s.deliverLate()
				s.vm1.inLog("", "vm1 silent")
			})
		})
	}
}

func TestMarkIsRepeatedAfterALateWriteHasWon(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", marked())
		s.delays = true
		s.vm1.tell("", clean())
		s.deliverLate()
		s.delays, s.vm1.lags = false, true
		s.vm1.finds("", marked(), "")
		s.vm1.inLog("", "vm1 silent")
	})
}

func TestHostIsNotCleanWhileItsMarkMayStillArrive(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", marked())
		s.vm1.tell("", clean())
		s.delays = true
		s.vm1.tell("", marked())
		s.delays = false
		s.vm1.finds("", clean(), "")
		if s.vm1.keeper.IsClean() {
			t.Error("an answer of the leader has made the host forget its outstanding write")
		}
	})
}

func TestNewProcessInheritsWhatMayRun(t *testing.T) {
	serviceStopped, itemStopped := unprobed(), clean()
	serviceStopped.Service, itemStopped.Service = Stopped, Unknown
	for name, c := range map[string]struct {
		boot   string
		report Report
		want   string
	}{
		"nothing is verified":     {"first", unprobed(), "vm1 silent"},
		"only the hook":           {"first", serviceStopped, "vm1 silent"},
		"only the item":           {"first", itemStopped, "vm1 silent"},
		"both":                    {"first", clean(), ""},
		"a new boot":              {"second", unprobed(), "vm1 silent"},
		"a new boot, and a probe": {"second", itemStopped, ""},
		"an unknown boot":         {"", itemStopped, "vm1 silent"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, reportsFirst := range []bool{false, true} {
				inSite(t, func(s *site) {
					s.vm1.tell("", serving())
					if s.vm1.start(c.boot); !reportsFirst {
						s.vm1.tell("", unprobed())
					}
					s.vm1.tell("", c.report)
					s.vm1.inLog("", c.want)
				})
			}
		})
	}
}

func TestHostAnswersForItsEarlierProcessWithoutALeader(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("old", hooksOnly(serving()))
		s.vm1.start("first")
		s.vm2.finds("new", marked(), "vm1 stopping")
		if !s.vm1.inherits("old") || s.vm1.inherits("new") {
			t.Error("only the old group has inherited the service")
		}
	})
}

func TestHostAcceptsAProofForWhatItHasInheritedFromAQuestion(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("old", hooksOnly(serving()))
		s.vm1.start("first")
		s.vm2.finds("new", marked(), "vm1 stopping")
		proof := s.records[0]
		proof.Number++
		proof.Runs = nil
		s.apply(proof)
		s.vm1.tell("new", clean())
		if s.vm1.inherits("old") {
			t.Error("the service still counts as left running")
		}
	})
}

func TestFailedStopOutlastsTheProcessUntilAStopSucceeds(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", plain(failed()))
		s.vm1.start("first")
		s.vm1.tell("", plain(stopping()))
		s.vm1.inLog("", "vm1 silent: busy")
		s.vm1.tell("", plain(serving()))
		s.vm1.inLog("", "vm1 silent")
		s.vm1.tell("", plain(clean()))
		s.vm1.tell("", plain(serving()))
		s.vm1.inLog("", "")
	})
}

func TestHostThatJoinsAgainKeepsItsRecord(t *testing.T) {
	for machine, want := range map[string]string{"vm1": "", "another": "vm1 silent"} {
		inSite(t, func(s *site) {
			s.vm1.tell("", serving())
			s.vm1.ID, s.vm1.Machine = "id-new", machine
			s.vm1.start("first")
			s.vm1.tell("", clean())
			s.vm3.finds("", marked(), want)
		})
	}
}

func TestOnlyAStopClearsWhatAReloadTakesAway(t *testing.T) {
	moved, removed := stopping(), hooksOnly(stopping())
	moved.Listed, moved.Items["disk"] = nil, Item{}
	for name, c := range map[string]struct {
		then func(*machine)
		want string
	}{
		"the item moves":            {func(m *machine) { m.tell("", moved) }, "vm1 silent"},
		"its new group stops it":    {func(m *machine) { m.tell("", moved); m.tell("db", clean()) }, ""},
		"it is stopped and removed": {func(m *machine) { m.tell("", removed) }, ""},
		"fencing goes":              {func(m *machine) { m.tell("", plain(serving())) }, "vm1 silent"},
		"the group ends":            {func(m *machine) { m.in("").End(); m.tell("other", Report{}) }, "vm1 silent"},
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				s.vm1.tell("", serving())
				c.then(s.vm1)
				s.vm3.addresses = []string{"192.0.2.2"}
				s.vm1.inLog("db", c.want)
			})
		})
	}
}

func TestRenamedGroupTakesOverItsOwnServiceByStartingIt(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("old", hooksOnly(serving()))
		s.vm1.in("old").End()
		presumed := changed(serving(), func(r *Report) { r.Presumed = true })
		for _, r := range []Report{clean(), marked(), clean(), presumed, clean()} {
			s.vm1.tell("new", hooksOnly(r))
		}
		s.vm1.inLog("new", "vm1 silent")
		s.vm1.tell("new", hooksOnly(serving()))
		s.vm1.tell("new", hooksOnly(clean()))
		s.vm1.inLog("new", "")
	})
}

func TestCleanExitWithoutAQuorumIsRecordedByTheNextProcess(t *testing.T) {
	for want, last := range map[string]Report{"": clean(), "vm1 silent": stopping()} {
		inSite(t, func(s *site) {
			s.vm1.tell("old", serving())
			s.noLeader = true
			s.vm1.tell("old", last)
			s.vm1.in("old").End()
			ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
			defer cancel()
			s.vm1.keeper.Close(ctx)
			s.noLeader = false
			s.vm1.start("first")
			s.vm1.tell("new", unprobed())
			s.vm1.inLog("new", want)
		})
	}
}

func TestCleanStopWithoutAQuorumSurvivesARestartBeforeItsNoteIsStored(t *testing.T) {
	for want, last := range map[string]Report{"": clean(), "vm1 silent": stopping()} {
		inSite(t, func(s *site) {
			s.vm1.tell("old", serving())
			s.noLeader = true
			s.vm1.tell("old", last)
			process := s.vm1.keeper.CleanProcess()
			s.vm1.start("first")
			s.vm1.note = "earlier"
			if s.vm1.keeper.NoteCleanEnd(process); (s.vm1.note == "earlier") != (want != "") {
				s.t.Errorf("the note is %q", s.vm1.note)
			}
			s.vm1.note, s.noLeader = "", false
			s.vm1.tell("new", unprobed())
			s.vm1.inLog("new", want)
		})
	}
}

func TestKeeperWritesOnceThereIsALeader(t *testing.T) {
	inSite(t, func(s *site) {
		s.noLeader, s.vm1.hosts = true, []string{"vm1"}
		ctx, cancel := context.WithCancel(s.t.Context())
		defer cancel()
		go func() { _ = s.vm1.keeper.Run(ctx) }()
		s.vm1.in("").Report(serving())
		time.Sleep(retryInterval / 2)
		s.mu.Lock()
		s.noLeader = false
		s.mu.Unlock()
		time.Sleep(retryInterval)
		s.vm1.inLog("", "vm1 silent")
		s.mu.Lock()
		s.vm1.hosts = []string{"vm1", "vm2"}
		writes := s.writes
		s.mu.Unlock()
		time.Sleep(10 * scopeInterval)
		if got := s.vm1.Records(); s.writes != writes+1 || len(got[0].Runs[0].Hosts) != 2 {
			t.Errorf("a new host of the group has led to %d writes: %+v", s.writes-writes, got)
		}
	})
}

func TestFlushWaitsLongerAfterAFailedStop(t *testing.T) {
	for want, r := range map[time.Duration]Report{cleanFlush: clean(), failedFlush: failed()} {
		inSite(t, func(s *site) {
			s.vm1.tell("", serving())
			s.vm1.in("").Report(r)
			s.noLeader = true
			began := time.Now()
			if s.vm1.in("").Flush(s.t.Context()); time.Since(began) != want {
				t.Errorf("took %v, want %v", time.Since(began), want)
			}
		})
	}
}

func TestRemainsSaysWhyAHostIsDirty(t *testing.T) {
	inSite(t, func(s *site) {
		for want, r := range map[string]Report{"busy": failed(), "its stop is not verified yet": stopping(), "": clean()} {
			s.vm1.in("").Report(r)
			if got, err := s.vm1.keeper.Remains(s.t.Context()); got != want || err != nil {
				t.Errorf("got %q, %v; want %q", got, err, want)
			}
		}
		s.vm1.tell("", serving())
		s.vm1.in("").Report(clean())
		s.noLeader = true
		if _, err := s.vm1.keeper.Remains(s.t.Context()); err == nil {
			t.Error("the host may leave, and the log has it as dirty")
		}
	})
}

func TestKeeperNotesACleanExitOnlyIfTheLogLacksIt(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.in("").Report(clean())
		if s.vm1.keeper.Close(s.t.Context()); s.vm1.note != "" {
			t.Error("the note costs a write at each exit")
		}
		s.vm1.tell("", serving())
		s.vm1.in("").Report(clean())
		s.noLeader = true
		ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
		defer cancel()
		s.vm1.keeper.Close(ctx)
		began := time.Now()
		note := s.vm1.note
		s.vm1.start("first")
		if s.vm1.keeper.Close(ctx); note == "" || s.vm1.note != note || time.Since(began) > 0 {
			t.Errorf("the note was %q, and is %q after %v", note, s.vm1.note, time.Since(began))
		}
	})
}

// A new process replays its log, and so passes through records that are no longer true.
func TestKeeperInheritsNothingFromAnOutdatedRecord(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("old", serving())
		before := s.records
		s.vm1.tell("old", clean())
		now := s.records
		s.vm1.start("first")
		s.records = before
		s.vm1.keeper.outdated()
		s.records = now
		s.vm1.finds("", plain(clean()), "")
		if _, err := s.vm1.keeper.sync(s.t.Context()); err != nil {
			t.Fatal(err)
		}
		s.vm3.tell("old", serving())
		for _, r := range []Record{before[0], s.records[1]} {
			if r.Number++; r.Name == "vm3" {
				r.Number = 9
			}
			if a := s.vm1.keeper.answer(Question{Yours: r}); a.Runs != nil {
				t.Errorf("it has inherited %+v", a.Runs)
			}
		}
	})
}

func TestKeeperDoesNotInheritFromItself(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", marked())
		s.vm1.tell("", changed(unprobed(), func(r *Report) { r.Term = 3 }))
		s.vm1.inLog("", "")
		s.vm2.tell("", changed(unprobed(), func(r *Report) { r.Marked = true }))
		s.vm2.tell("", unprobed())
		s.vm2.inLog("", "")
	})
}

func TestRecordOfAnUnknownBootCountsAsOfThisOne(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.start("")
		s.vm1.tell("", hooksOnly(serving()))
		s.vm1.start("second")
		s.vm1.tell("", hooksOnly(unprobed()))
		s.vm1.inLog("", "vm1 silent")
	})
}

func TestHolderWithoutAReleaseInheritsThatGroup(t *testing.T) {
	inSite(t, func(s *site) {
		s.unreleased = []Identity{s.vm1.identity()}
		s.vm2.finds("db", marked(), "vm1 stopping")
		if !s.vm1.inherits("db") || len(s.vm1.keeper.Records()) != 1 {
			t.Errorf("it has not inherited the service, or has the records %+v", s.vm1.keeper.Records())
		}
	})
}

func TestKeeperAcceptsAProofOnlyForWhatItCovers(t *testing.T) {
	inSite(t, func(s *site) {
		inTerm := func(term uint64) Report { return changed(hooksOnly(stopping()), func(r *Report) { r.Term = term }) }
		for _, group := range []string{"fenced", "later", "other"} {
			s.vm1.tell(group, inTerm(3))
		}
		s.vm1.in("later").Report(inTerm(5))
		s.vm1.in("new").Report(inTerm(3))
		if err := s.vm2.keeper.clear(s.t.Context(), proof{record: s.records[0], covers: func(r Run) bool { return r.Group != "other" }}); err != nil {
			t.Fatal(err)
		}
		s.vm1.tell("", Report{})
		if got := describe(s.records[0].Runs); got != "later: service, new: service, other: service" {
			t.Errorf("the log has %q", got)
		}
	})
}

func TestWritesThatKeepLosingFail(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.contends = true
		all := func(Run) bool { return true }
		if err := s.vm2.keeper.clear(s.t.Context(), proof{record: s.records[0], covers: all}); !errors.Is(err, errContended) {
			t.Errorf("a proof: %v", err)
		}
		s.vm1.finds("", stopping(), "")
		s.vm1.finds("", clean(), errContended.Error())
		s.noLeader = true
		if err := s.vm2.keeper.clear(s.t.Context(), proof{record: s.records[0], covers: all}); !errors.Is(err, errDown) {
			t.Errorf("a proof without a leader: %v", err)
		}
	})
}

func TestHostWithALaggingLogKnowsWhatTheLeaderHasSaid(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm3.tell("other", hooksOnly(serving()))
		s.vm1.addresses, s.vm2.addresses = nil, nil
		s.vm1.tell("", serving())
		s.vm1.silent, s.vm2.lags = true, true
		s.vm2.finds("", marked(), "vm1 silent")
		if !s.vm2.in("").Suspects() {
			t.Error("it has forgotten the dirty host")
		}
		s.vm2.in("").Fenced(s.vm1.ID)
		if err := s.vm2.in("").recordProofs(s.t.Context()); err != nil || s.vm2.in("").Suspects() {
			t.Errorf("it still suspects the fenced host (%v)", err)
		}
	})
}
