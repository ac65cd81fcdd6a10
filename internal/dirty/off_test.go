package dirty

import "testing"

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
