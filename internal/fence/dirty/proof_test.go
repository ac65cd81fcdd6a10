package dirty

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestFenceIsRecordedOnceThereIsALeader(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.silent, s.unreleased = true, []Identity{s.vm1.identity()}
		s.vm2.finds("", marked(), "vm1 silent")
		s.vm2.tell("", clean())
		s.noLeader = true
		ctx, cancel := context.WithCancel(s.t.Context())
		defer cancel()
		go func() { _ = s.vm2.in("").Run(ctx) }()
		s.vm2.in("").Fenced(s.vm1.ID)
		time.Sleep(time.Second + time.Millisecond)
		s.mu.Lock()
		s.noLeader = false
		s.mu.Unlock()
		time.Sleep(time.Second)
		s.vm3.finds("", marked(), "")
	})
}

func TestFenceCountsInTheNextSurvey(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.silent, s.unreleased = true, []Identity{s.vm1.identity()}
		s.vm2.finds("", marked(), "vm1 silent")
		s.vm2.in("").Fenced(s.vm1.ID)
		s.vm2.finds("", marked(), "")
		writes := s.writes
		if s.vm2.finds("", marked(), ""); s.writes != writes+1 {
			t.Errorf("the proof is written again")
		}
	})
}

func TestFenceProvesNothingAboutALaterStart(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.silent = true
		s.vm2.finds("", marked(), "vm1 silent")
		s.vm1.start("second")
		s.vm1.tell("", serving())
		s.vm2.in("").Fenced(s.vm1.ID)
		s.vm2.finds("", marked(), "vm1 silent")
	})
}

// The host may write between the survey and its fence, for instance because it wins the election of another group.
func TestFenceCoversWhatItsBootWritesMeanwhile(t *testing.T) {
	laterTerm := changed(serving(), func(r *Report) { r.Term++ })
	for name, test := range map[string]struct {
		boot      string
		meanwhile func(*machine)
		want      string
	}{
		"another group":                      {"first", func(m *machine) { m.tell("web", hooksOnly(marked())) }, ""},
		"a failed stop":                      {"first", func(m *machine) { m.tell("", failed()) }, ""},
		"a failed stop, without a boot ID":   {"", func(m *machine) { m.tell("", failed()) }, ""},
		"a new process":                      {"first", func(m *machine) { m.start("first"); m.tell("", failed()) }, ""},
		"a new process, without a boot ID":   {"", func(m *machine) { m.start(""); m.tell("", serving()) }, "vm1 silent"},
		"a later lease, after a storage cut": {"first", func(m *machine) { m.tell("", laterTerm) }, "vm1 silent"},
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				s.vm1.start(test.boot)
				s.vm1.tell("", serving())
				s.vm1.silent, s.vm1.addresses = true, []string{"192.0.2.2"}
				s.vm2.finds("", marked(), "vm1 silent")
				test.meanwhile(s.vm1)
				s.vm2.in("").Fenced(s.vm1.ID)
				s.vm2.finds("", marked(), test.want)
			})
		})
	}
}

func TestFenceProvesOnlyTheResourcesOfItsGroup(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("a", hooksOnly(serving()))
		s.vm1.tell("b", hooksOnly(serving()))
		s.vm1.silent, s.vm2.addresses, s.vm3.addresses = true, nil, nil
		s.vm2.finds("a", hooksOnly(marked()), "vm1 silent")
		s.vm3.finds("b", hooksOnly(marked()), "vm1 silent")
		s.vm2.in("a").Fenced(s.vm1.ID)
		s.vm2.finds("a", hooksOnly(marked()), "")
		if !s.vm3.in("b").Suspects() {
			t.Error("the fence hook of one group has cleared another")
		}
		s.vm3.in("b").Fenced(s.vm1.ID) // its record is one proof behind
		s.vm3.finds("b", hooksOnly(marked()), "")
	})
}

// A fence hook may cut only the path to the storage.
func TestHostThatOutlivesItsFenceIsNotFencedAgain(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", failed())
		s.vm2.finds("", marked(), "vm1 failed: busy")
		s.vm2.in("").Fenced(s.vm1.ID)
		s.vm2.finds("", marked(), "")
		s.vm1.tell("", failed())
		s.vm2.finds("", withOCF(marked()), "")
		s.vm1.tell("", clean())
		s.vm1.tell("", failed())
		s.vm2.finds("", marked(), "vm1 failed: busy")
	})
}

func TestHolderMarksItselfAgainAfterAWrongProof(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm2.finds("", clean(), "vm1 stopping")
		s.vm2.in("").Fenced(s.vm1.ID)
		s.vm2.finds("", clean(), "")
		s.vm1.tell("", serving())
		s.vm1.inLog("", "vm1 silent")
	})
}

func TestFenceEndsOnceThereIsOtherProof(t *testing.T) {
	for name, c := range map[string]struct {
		recorded bool
		stops    string
		proved   bool
	}{
		"the host stops":          {true, "id-vm1", true},
		"another host stops":      {true, "id-vm3", false},
		"this copy has no record": {false, "id-vm3", false},
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				if s.vm3.tell("", stopping()); c.recorded {
					s.vm1.tell("", stopping())
				}
				s.vm2.tell("", marked())
				done := make(chan bool)
				go func() { done <- s.vm2.awaitProof(s.vm1, time.Hour) }()
				time.Sleep(time.Minute + time.Millisecond)
				s.find(c.stops).tell("", clean())
				if proved := <-done; proved != c.proved {
					t.Errorf("proved is %t", proved)
				}
			})
		})
	}
}

func TestReservationsCountEachOther(t *testing.T) {
	inSite(t, func(*site) {
		var r Reservations
		spare := func(n int) func([]string) bool {
			return func(gone []string) bool { return len(union(gone, nil)) <= n }
		}
		for i, step := range []struct {
			by, host string
			spare    int
			want     bool
		}{{"1", "2", 0, false}, {"1", "2", 1, true}, {"3", "2", 1, true}, {"1", "3", 1, false}, {"2", "4", 2, false}, {"1", "4", 2, true}, {"1", "5", 2, false}} {
			if got := r.Reserve(step.by, step.host, "", time.Minute, spare(step.spare)); got != step.want {
				t.Errorf("step %d: got %t", i, got)
			}
		}
		if time.Sleep(time.Minute + 1); !r.Reserve("2", "3", "", time.Minute, spare(1)) {
			t.Error("a reservation has not expired")
		}
	})
}

func TestConfirmationClearsEachKindOfEvidence(t *testing.T) {
	for name, before := range map[string]func(s *site){
		"a silent holder":     func(s *site) { s.vm1.tell("", serving()); s.vm1.silent = true },
		"a removed host":      func(s *site) { s.vm1.tell("", serving()); s.vm1.removed = true },
		"a failed stop":       func(s *site) { s.vm1.tell("", failed()) },
		"an ended group":      func(s *site) { s.vm1.tell("old", failed()); s.vm1.in("old").End() },
		"no release":          func(s *site) { s.unreleased, s.vm1.silent = []Identity{s.vm1.identity()}, true },
		"the member's record": func(s *site) { s.vm1.stopFailure, s.vm1.silent = tag+"busy", true },
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				before(s)
				if changed, err := s.vm3.in("").Confirm(s.t.Context(), "vm1"); !changed || err != nil {
					t.Errorf("got %t, %v", changed, err)
				}
				if running := !s.vm1.silent && !s.vm1.removed; (s.vm1.confirmations == 1) != running {
					t.Errorf("vm1 has got %d confirmations", s.vm1.confirmations)
				}
				s.vm1.silent = true
				s.vm2.finds("", marked(), "")
			})
		})
	}
}

func TestConfirmationLeavesTheHolderDirty(t *testing.T) {
	for _, mute := range []bool{false, true} {
		inSite(t, func(s *site) {
			s.vm1.tell("", serving())
			s.leader, s.vm1.mute = s.vm1.ID, mute
			for _, m := range []*machine{s.vm1, s.vm2} {
				if _, err := m.in("").Confirm(s.t.Context(), s.vm1.ID); err != nil {
					t.Error(err)
				}
			}
			s.vm1.inLog("", "vm1 silent")
		})
	}
}

func TestConfirmationFailsWhereItHasNoEffect(t *testing.T) {
	inSite(t, func(s *site) {
		g := s.vm2.in("")
		if _, err := g.Confirm(s.t.Context(), "vm9"); !errors.Is(err, ErrUnknownHost) {
			t.Errorf("an unknown host: %v", err)
		}
		s.vm1.tell("", failed())
		s.noLeader, s.vm1.silent = true, true
		if _, err := g.Confirm(s.t.Context(), "vm1"); err == nil {
			t.Error("it succeeds without a leader")
		}
		if changed, err := g.Confirm(s.t.Context(), ""); changed || err != nil || s.vm2.confirmations != 1 {
			t.Errorf("this host, which is clean: %t, %v", changed, err)
		}
	})
}

func TestConfirmationCoversWhatTheOperatorSeesInTheGroup(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("db", hooksOnly(stopping()))
		s.vm1.in("db").End()
		s.vm1.tell("db", changed(failed(), func(r *Report) { r.Service, r.Items = Unknown, map[string]Item{"log": {State: MayRun}} }))
		s.vm1.tell("old", failed())
		s.vm1.tell("web", hooksOnly(stopping()))
		s.vm1.silent, s.leader, s.vm2.lags, s.vm2.addresses = true, s.vm1.ID, true, nil
		s.vm2.in("db").Report(clean())
		if _, err := s.vm2.in("db").Confirm(s.t.Context(), "vm1"); err != nil || describe(s.records[0].Runs) != "db: log, web: service" {
			t.Errorf("the log has %q (%v)", describe(s.records[0].Runs), err)
		}
		if changed, err := s.vm2.in("db").Confirm(s.t.Context(), "vm1"); changed || err != nil {
			t.Errorf("a second time: %t, %v", changed, err)
		}
	})
}

func TestConfirmationOfThisHostNeedsNoLeader(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", failed())
		s.noLeader, s.vm1.confirmErr = true, errDown
		if _, err := s.vm1.in("").Confirm(s.t.Context(), "vm1"); !errors.Is(err, errDown) {
			t.Errorf("its agent has refused: %v", err)
		}
		s.vm1.confirmErr = nil
		if changed, err := s.vm1.in("").Confirm(s.t.Context(), "vm1"); !changed || err != nil || s.vm1.keeper.ownRuns() != nil {
			t.Errorf("got %t, %v; it runs %+v", changed, err, s.vm1.keeper.ownRuns())
		}
	})
}

func TestConfirmationOfAnotherHostReportsWhatIsNotRecorded(t *testing.T) {
	inSite(t, func(s *site) {
		g := s.vm2.in("")
		s.vm1.tell("old", serving())
		if _, err := g.Confirm(s.t.Context(), "vm1"); err != nil || s.records[0].Runs == nil {
			t.Errorf("a host that serves is clean on record (%v)", err)
		}
		s.vm1.silent, s.delays = true, true
		if _, err := g.Confirm(s.t.Context(), "vm1"); !errors.Is(err, errDown) {
			t.Errorf("the cluster's log: %v", err)
		}
		s.vm3.silent, s.vm3.stopFailure, s.vm2.releaseErr = true, tag+"busy", errDown
		if _, err := g.Confirm(s.t.Context(), "vm3"); !errors.Is(err, errDown) {
			t.Errorf("the group's log: %v", err)
		}
	})
}

func TestEachFenceIsRecorded(t *testing.T) {
	inSite(t, func(s *site) {
		s.unreleased = []Identity{s.vm1.identity(), s.vm3.identity()}
		s.vm1.silent, s.vm3.silent = true, true
		s.vm2.finds("", marked(), "vm1 silent, vm3 silent")
		g := s.vm2.in("")
		for _, id := range []string{s.vm1.ID, "not surveyed", s.vm3.ID} {
			g.Fenced(id)
		}
		if err := g.recordProofs(s.t.Context()); err != nil || s.releases != 2 || len(s.unreleased) > 0 {
			t.Errorf("%d recorded releases have left %v (%v)", s.releases, s.unreleased, err)
		}
	})
}

func TestFenceIsRecordedAtOnce(t *testing.T) {
	inSite(t, func(s *site) {
		go func() { _ = s.vm2.in("").Run(s.t.Context()) }()
		synctest.Wait()
		s.vm1.tell("", serving())
		s.vm1.silent = true
		s.vm2.finds("", marked(), "vm1 silent")
		s.vm2.in("").Fenced(s.vm1.ID)
		if synctest.Wait(); len(s.vm2.Records()[0].Runs) > 0 {
			s.t.Errorf("the log has %+v", s.vm2.Records())
		}
	})
}
