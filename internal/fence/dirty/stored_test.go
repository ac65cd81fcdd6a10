package dirty

import "testing"

// In data without dirty records, the tag is the only evidence of a resource that has not stopped.
func TestStoredMemberRecordWithTheOCFTagBlocksAStartUntilItIsConfirmed(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.silent = true
		s.vm1.stopFailure = "ocf: busy"
		s.vm2.finds("", marked(), "vm1 silent: busy")
		if changed, err := s.vm2.in("").Confirm(s.t.Context(), "vm1"); !changed || err != nil {
			t.Errorf("the confirmation: %t, %v", changed, err)
		}
		s.vm2.finds("", marked(), "")
	})
}
