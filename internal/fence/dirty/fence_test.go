package dirty

import (
	"testing"
	"time"
)

func TestFenceIsGivenUpAfterAConfirmation(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.silent, s.unreleased = true, []Identity{s.vm1.identity()}
		s.vm2.finds("", marked(), "vm1 silent")
		result := make(chan bool, 1)
		go func() { result <- s.vm2.awaitProof(s.vm1, time.Minute) }()
		if time.Sleep(10 * time.Second); len(result) > 0 {
			t.Fatalf("the fence has ended without proof: %v", <-result)
		}
		if _, err := s.vm3.in("").Confirm(s.t.Context(), "vm1"); err != nil {
			t.Fatal(err)
		}
		confirmed := time.Now()
		if proved := <-result; !proved || time.Since(confirmed) > time.Second {
			t.Errorf("proved is %t after %v", proved, time.Since(confirmed))
		}
		s.vm2.finds("", marked(), "")
	})
}

func TestFenceIsVoidOnlyIfItIsProvedOrNotDue(t *testing.T) {
	for err, want := range map[error]bool{ErrProved: true, ErrNotDue: true, ErrNeeded: false, ErrWrongDevice: false} {
		if got := IsVoid(err); got != want {
			t.Errorf("%v: got %t", err, got)
		}
	}
}

func TestFenceIsNeededUntilTheLeaderHasOtherProof(t *testing.T) {
	for name, c := range map[string]struct{ unsurveyed, proved, lags, noLeader, needed bool }{
		"no proof":                    {needed: true},
		"another member has fenced":   {proved: true},
		"only the leader has that":    {proved: true, lags: true},
		"the leader does not answer":  {proved: true, noLeader: true, needed: true},
		"no survey has found the run": {unsurveyed: true, proved: true, needed: true},
	} {
		inSite(t, func(s *site) {
			s.vm1.tell("", serving())
			s.vm1.silent = true
			if !c.unsurveyed {
				s.vm2.finds("", marked(), "vm1 silent")
			}
			if c.proved {
				record := s.vm3.keeper.ExpectOff(s.vm1.ID)
				record(s.t.Context())
			}
			s.vm2.lags = c.lags
			s.noLeader = c.noLeader
			if needed := !s.vm2.in("").IsProvedSinceSurvey(s.t.Context(), s.vm1.ID); needed != c.needed {
				s.t.Errorf("%s: needed is %t", name, needed)
			}
		})
	}
}
