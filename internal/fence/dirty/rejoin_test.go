package dirty

import (
	"slices"
	"testing"
)

// serveWithHighNumber leaves vm1 dirty, with a record whose number is as high as after a pair's takeover.
func (s *site) serveWithHighNumber() {
	s.vm1.tell("", serving())
	r := s.records[0]
	r.Number += 1 << 20
	r.Report = r.Number
	s.apply(r)
}

// joinAgain starts a process of the same machine under a new ID.
func (m *machine) joinAgain() {
	m.ID = "id-new"
	m.start("first")
}

func TestRejoinedHostStartsAlthoughItsCopyHasItsFormerRecord(t *testing.T) {
	for name, hasWritten := range map[string]bool{"before its first write": false, "after it": true} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				s.serveWithHighNumber()
				stale := slices.Clone(s.records)
				s.vm1.tell("", clean())
				s.vm1.joinAgain()
				if hasWritten {
					s.vm1.tell("", marked())
				}
				s.vm1.staleCopy = stale
				s.vm1.tell("", clean())
				if s.vm1.keeper.outdated() {
					t.Error("the host keeps writing because of the stale record")
				}
				s.vm1.staleCopy = nil
				s.vm1.finds("", marked(), "")
				s.vm1.inLog("", "vm1 silent")
			})
		})
	}
}

func TestRejoinedHostStartsAfterAProofHasClearedItsFormerRecord(t *testing.T) {
	inSite(t, func(s *site) {
		s.serveWithHighNumber()
		s.vm1.joinAgain()
		s.delays = true
		s.vm1.tell("", unprobed())
		s.delays = false
		proof := s.records[0]
		proof.Number++
		proof.Runs = nil
		s.apply(proof)
		s.deliverLate()
		s.vm1.finds("", marked(), "")
		s.vm1.inLog("", "vm1 silent")
		if basis := s.vm1.keeper.basis; basis.Key != s.vm1.ID {
			t.Errorf("the host would ignore proofs in its new record, since it follows %+v", basis)
		}
	})
}
