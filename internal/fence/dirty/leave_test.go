package dirty

import (
	"testing"
	"time"
)

func never() bool { return false }

// withHolder lets vm1 lead and serve with fencing.
func withHolder(t *testing.T, test func(s *site)) {
	t.Helper()
	inSite(t, func(s *site) {
		s.voters, s.leader = []string{s.vm1.ID, s.vm2.ID, s.vm3.ID}, s.vm1.ID
		s.vm1.tell("", fenced(serving()))
		test(s)
	})
}

// leaves returns how long m keeps its vote.
func (m *machine) leaves(urgent func() bool) time.Duration {
	began := time.Now()
	m.in("").Leave(m.t.Context(), urgent)
	return time.Since(began)
}

func (m *machine) shutDown() { m.silent, m.absent = true, true }

func TestLeaveStopsTheHolderOnlyIfTheQuorumEndsWithIt(t *testing.T) {
	for name, c := range map[string]struct {
		before func(s *site)
		stops  bool
	}{
		"two hosts stay":                {func(*site) {}, false},
		"the third has shut down":       {func(s *site) { s.vm3.shutDown() }, true},
		"only the leader knows that":    {func(s *site) { s.vm3.shutDown(); s.vm2.follows = true }, true},
		"the third has just left":       {func(s *site) { s.vm3.leaves(never); s.vm3.silent = true }, true},
		"the third leaves too":          {func(s *site) { s.vm3.leaves(never) }, true},
		"only the leader hears it":      {func(s *site) { s.vm3.mute = true }, false},
		"it has only just returned":     {func(s *site) { s.vm3.absent = true }, false},
		"the third has gone, no leader": {func(s *site) { s.vm3.shutDown(); s.leader = "" }, true},
		"a witness stays":               {func(s *site) { s.vm3.shutDown(); s.voters[2] = "store" }, false},
		"it has no vote":                {func(s *site) { s.vm3.leaves(never); s.voters = []string{s.vm1.ID, s.vm3.ID} }, false},
		"there is no quorum":            {func(s *site) { s.vm3.shutDown(); s.voters = s.voters[1:] }, false},
		"the holder has grace": {func(s *site) {
			s.vm3.shutDown()
			s.vm1.tell("", changed(fenced(serving()), func(r *Report) { r.Lingers = true }))
		}, false},
		"it has lost its fencing": {func(s *site) { s.vm3.shutDown(); s.vm1.tell("", serving()) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			withHolder(t, func(s *site) {
				c.before(s)
				took := s.vm2.leaves(never)
				if stops := s.vm1.in("").QuorumEnding(); stops != c.stops || (took == leaveLimit) != c.stops {
					t.Errorf("it has waited %v, and the holder stops: %t", took, stops)
				}
				if time.Sleep(quorumEndHoldDown); s.vm1.in("").QuorumEnding() {
					t.Error("the holder stays stopped")
				}
			})
		})
	}
}

func TestLeaveWaitsUntilTheLogHasTheStop(t *testing.T) {
	for name, c := range map[string]struct {
		report         Report
		written, waits bool
	}{
		"it has the lease":    {changed(clean(), func(r *Report) { r.Serves = true }), true, true},
		"it is stopping":      {stopping(), true, true},
		"the log is behind":   {clean(), false, true},
		"it has stopped":      {clean(), true, false},
		"its stop has failed": {failed(), true, false},
	} {
		withHolder(t, func(s *site) {
			s.vm3.shutDown()
			s.noLeader = !c.written
			s.vm1.tell("", fenced(c.report))
			if took := s.vm2.leaves(never); (took > 0) != c.waits {
				t.Errorf("%s: vm2 has waited %v", name, took)
			}
		})
	}
}

func TestLeaveWaitsForNoUrgentStopAndAsksNobodyWithoutFencing(t *testing.T) {
	withHolder(t, func(s *site) {
		s.vm3.shutDown()
		if took := s.vm2.leaves(func() bool { return true }); took > 0 {
			t.Errorf("it has waited %v", took)
		}
	})
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		if s.vm2.leaves(never); s.vm2.questionsSent > 0 || s.vm2.in("").QuorumEnding() {
			t.Errorf("it has sent %d questions", s.vm2.questionsSent)
		}
	})
}

func TestLeaveOfAHolderWaitsForItsRecordWhileAMemberWaitsForThat(t *testing.T) {
	for written, want := range map[bool]time.Duration{false: quorumEndHoldDown, true: 0} {
		withHolder(t, func(s *site) {
			s.noLeader = !written
			s.vm1.tell("", fenced(clean()))
			s.vm1.in("").Answer(Question{Leaver: s.vm2.ID, EndsQuorum: true})
			if took := s.vm1.leaves(never); took != want {
				t.Errorf("written: %t; it has waited %v", written, took)
			}
		})
	}
}
