package dirty

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestPowerOffCoversAllGroupsButNoLaterBoot(t *testing.T) {
	for boots, want := range map[bool]string{false: "", true: "vm1 silent"} {
		inSite(t, func(s *site) {
			s.vm1.tell("", serving())
			s.vm1.tell("web", hooksOnly(serving()))
			record := s.vm3.keeper.ExpectOff(s.vm1.ID)
			if boots {
				s.vm1.start("second")
				s.vm1.tell("web", hooksOnly(serving()))
			}
			s.vm1.silent = true
			record(s.t.Context())
			s.vm2.finds("web", hooksOnly(marked()), want)
		})
	}
}

func TestProofForAPeerEndsWithTheNextContact(t *testing.T) {
	for holds, want := range map[bool]string{true: "", false: "vm1 silent"} {
		inSite(t, func(s *site) {
			s.vm1.tell("", serving())
			s.vm1.silent = true
			s.vm2.keeper.NoteOff(Off{ID: s.vm1.ID, Holds: func() bool { return holds }})
			s.vm2.finds("", marked(), want)
			if left := s.vm3.keeper.dirtyRecords(s.vm1.ID); (len(left) == 0) != holds {
				t.Errorf("the log has %+v", left)
			}
		})
	}
}

func TestSurveyFailsIfThePowerOffOfAPeerIsNotRecorded(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.silent = true
		s.vm2.releaseErr = errDown
		s.vm2.keeper.NoteOff(Off{ID: s.vm1.ID, Holds: func() bool { return true }})
		s.vm2.finds("", marked(), "record that vm1 is off: no answer")
	})
}

func TestIsCleanOnlyOnceTheLogHasTheStop(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.in("").Report(clean())
		before := s.vm1.keeper.IsClean()
		s.vm1.tell("", clean())
		if before || !s.vm1.keeper.IsClean() {
			t.Errorf("clean before the write: %t, and after it: %t", before, s.vm1.keeper.IsClean())
		}
	})
}

// runKeeper lets the keeper's loop write what it has to.
func (m *machine) runKeeper() {
	ctx, stop := context.WithCancel(m.t.Context())
	defer synctest.Wait()
	defer stop()
	go func() { _ = m.keeper.Run(ctx) }()
	synctest.Wait()
}

func TestIsCleanOnlyOnceNoEarlierProcessCanWrite(t *testing.T) {
	inSite(t, func(s *site) {
		s.fencingPair = true
		s.vm1.tell("", marked())
		s.vm1.tell("", clean())
		s.delays = true
		s.vm1.tell("", failed())
		s.delays = false
		s.vm1.start("first")
		s.vm1.tell("", clean())
		if s.vm1.keeper.IsClean() {
			t.Error("the host is clean while a write of its earlier process can still be committed")
		}
		s.vm1.runKeeper()
		if !s.vm1.keeper.IsClean() {
			t.Error("the host is not clean after its loop has run")
		}
		s.deliverLate()
		s.vm1.silent = true
		s.vm2.finds("", marked(), "")
	})
}

func TestCleanHostWritesARecordOnlyInAFencingPair(t *testing.T) {
	for fencingPair, want := range map[bool]int{false: 0, true: 1} {
		inSite(t, func(s *site) {
			s.fencingPair = fencingPair
			s.vm1.runKeeper()
			calls := s.writes
			s.vm1.runKeeper()
			if len(s.records) != want || s.writes != calls {
				t.Errorf("in a fencing pair: %t; %d later calls, and the log has %+v", fencingPair, s.writes-calls, s.records)
			}
		})
	}
}

func TestCleanHostOfAFencingPairEndsWithoutAQuorum(t *testing.T) {
	inSite(t, func(s *site) {
		s.fencingPair = true
		s.noLeader = true
		began := time.Now()
		ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
		defer cancel()
		s.vm1.keeper.Close(ctx)
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the keeper has waited %s", waited)
		}
	})
}

func TestMemberRecordIsNoEvidenceInAFencingPair(t *testing.T) {
	for fencingPair, want := range map[bool]string{false: "vm1 silent: busy", true: ""} {
		inSite(t, func(s *site) {
			s.fencingPair = fencingPair
			s.vm1.tell("", withOCF(failed()))
			s.vm1.tell("", withOCF(clean()))
			s.vm1.stopFailure = Tagged(withOCF(failed()).Items)
			s.vm1.silent = true
			s.vm2.finds("", withOCF(marked()), want)
		})
	}
}

func TestIsCleanEndsBeforeTheLogHasTheMark(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", marked())
		s.vm1.tell("", clean())
		s.vm1.in("").Report(marked())
		if s.vm1.keeper.IsClean() {
			t.Error("the host is clean although it is about to mark itself")
		}
	})
}

func TestProofForAPeerCoversNoOtherHost(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.silent = true
		s.vm2.keeper.NoteOff(Off{ID: s.vm3.ID, Holds: func() bool { return true }})
		s.vm2.finds("", marked(), "vm1 silent")
		if s.releases > 0 {
			t.Error("a release is written for a host against which there is nothing")
		}
	})
}

func TestLoopRecordsTheProofForAPeerAtOnce(t *testing.T) {
	for _, off := range []struct{ holds, presumed bool }{{true, false}, {true, true}, {false, false}} {
		inSite(t, func(s *site) {
			s.vm1.tell("", serving())
			go func() { _ = s.vm2.keeper.Run(s.t.Context()) }()
			synctest.Wait()
			s.vm2.keeper.NoteOff(Off{ID: s.vm1.ID, Presumed: off.presumed, Holds: func() bool { return off.holds }})
			synctest.Wait()
			if r := s.vm3.Records()[0]; (len(r.Runs) == 0) != off.holds || (r.Presumed != 0) != off.presumed {
				t.Errorf("after the proof %+v, the log has %+v", off, r)
			}
		})
	}
}

func TestLoopRepeatsTheProofForAPeerAfterAFailedWrite(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.noLeader = true
		s.vm2.keeper.NoteOff(Off{ID: s.vm1.ID, Holds: func() bool { return true }})
		go func() { _ = s.vm2.keeper.Run(s.t.Context()) }()
		synctest.Wait()
		s.vm2.with(func() { s.noLeader = false })
		synctest.Sleep(retryInterval)
		if left := s.vm3.keeper.dirtyRecords(s.vm1.ID); len(left) > 0 {
			t.Errorf("the log has %+v", left)
		}
	})
}

func TestSurveyRecordsThatTheProofForAPeerIsPresumed(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.silent = true
		s.vm2.keeper.NoteOff(Off{ID: s.vm1.ID, Presumed: true, Holds: func() bool { return true }})
		s.vm2.finds("", marked(), "")
		if r := s.records[0]; r.Presumed != r.Number {
			t.Errorf("the log has %+v", r)
		}
	})
}
