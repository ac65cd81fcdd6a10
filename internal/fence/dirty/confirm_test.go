package dirty

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

// failedAboveDisk is the report of a host whose database has not stopped, so that its disk is still mounted.
func failedAboveDisk() Report {
	r := failed()
	r.Listed, r.Items = []string{"disk", "db"}, map[string]Item{"disk": {State: MayRun}, "db": {State: MayRun, Failure: "busy"}}
	return r
}

func (m *machine) confirms(host, wantErr string) {
	m.t.Helper()
	_, err := m.in("").Confirm(m.t.Context(), host)
	if (err == nil) != (wantErr == "") || err != nil && !strings.Contains(err.Error(), wantErr) {
		m.t.Errorf("%s confirms %s: %v, want %q", m.Name, host, err, wantErr)
	}
}

func TestConfirmationCoversOnlyTheItemThatHasFailed(t *testing.T) {
	for _, on := range []string{"id-vm1", "id-vm3"} {
		inSite(t, func(s *site) {
			s.vm1.tell("", failedAboveDisk())
			s.unreleased = []Identity{s.vm1.identity()}
			if h := s.vm3.in("").Failures()[0]; h.Items != "db, disk" || h.ItemCount != 2 {
				t.Errorf("the failures are %+v", s.vm3.in("").Failures())
			}
			if s.find(on).confirms("vm1", ""); s.releases > 0 {
				t.Error("vm1 counts as released")
			}
			s.vm2.finds("", marked(), "vm1 stopping")
			s.find(on).confirms("vm1", "no stop has failed on vm1")
			s.vm1.silent = true
			s.vm2.finds("", marked(), "vm1 silent")
		})
	}
}

func TestConfirmationReleasesAHostThatIsCleanAfterwards(t *testing.T) {
	for _, on := range []string{"id-vm1", "id-vm3"} {
		inSite(t, func(s *site) {
			s.vm1.tell("", failed())
			s.unreleased = []Identity{s.vm1.identity()}
			if s.find(on).confirms("vm1", ""); len(s.unreleased) > 0 {
				t.Error("vm1 has no release")
			}
		})
	}
}

func TestConfirmationIsRefusedForAHostThatRunsAndDoesNotTakeIt(t *testing.T) {
	for want, before := range map[string]func(*machine){
		"does not answer this host": func(m *machine) { m.mute = true },
		errDown.Error():             func(m *machine) { m.confirmErr = errDown },
	} {
		inSite(t, func(s *site) {
			s.vm1.tell("", failedAboveDisk())
			before(s.vm1)
			s.vm3.confirms("vm1", want)
			s.vm1.inLog("", "vm1 silent: busy")
		})
	}
}

func TestConfirmationOfAGroupThatHasEndedNeedsNoAgent(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("old", failed())
		s.vm1.in("old").End()
		_, _ = s.vm1.keeper.sync(s.t.Context())
		s.vm1.confirmErr = errors.New("no such group")
		s.vm3.confirms("vm1", "")
		if s.vm1.tell("", hooksOnly(clean())); s.vm1.keeper.ownRuns() != nil {
			t.Errorf("vm1 runs %+v", s.vm1.keeper.ownRuns())
		}
	})
}

func TestConfirmationLeavesAnInheritedItemToItsProbe(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", failed())
		s.vm1.start("first")
		s.vm1.tell("", unprobed())
		s.vm1.confirms("vm1", "")
		s.vm1.inLog("", "vm1 silent: busy")
	})
}

func TestHostThatReturnsCorrectsAWrongConfirmation(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", failedAboveDisk())
		s.vm1.silent = true
		s.vm3.confirms("vm1", "")
		s.vm1.silent = false
		s.vm1.tell("", failedAboveDisk())
		s.vm1.inLog("", "vm1 silent: busy")
	})
}

// The host was paused together with its watchdog.
func TestHostThatOutlivesTheWaitForItsWatchdogStaysDirty(t *testing.T) {
	withWatchdogs(t, func(s *site, freeze func()) {
		freeze()
		s.takeOver()
		s.vm2.finds("", marked(), "vm1 resetting")
		time.Sleep(time.Minute)
		s.vm2.finds("", marked(), "")
		if s.vm1.tell("", stopping()); len(s.vm1.keeper.ownRuns()) == 0 {
			t.Error("vm1 counts itself as clean")
		}
	})
}

func TestConfirmationOnTheHolderCoversAnotherHost(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.silent = true
		s.vm2.finds("", marked(), "vm1 silent")
		s.vm2.confirms("vm1", "")
		s.vm2.finds("", marked(), "")
	})
}

func TestConfirmationLeavesOtherGroupsAlone(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", clean())
		s.vm1.addresses = []string{"192.0.2.2"}
		s.vm1.tell("web", hooksOnly(stopping()))
		s.vm1.addresses = nil
		s.vm1.confirms("vm1", "")
		s.vm3.tell("web", hooksOnly(clean()))
		s.unreleased = []Identity{s.vm1.identity()}
		s.vm3.releaseErr = errDown
		s.vm3.confirms("vm1", errDown.Error())
		s.vm1.tell("web", hooksOnly(unprobed()))
		if s.vm1.confirms("vm1", ""); !s.vm1.inherits("web") {
			t.Error("the service of web is confirmed too")
		}
	})
}

// fallsMute stops answering instead of applying a confirmation.
type fallsMute struct{ groupDaemon }

func (d fallsMute) Confirm(context.Context) error {
	d.m.mute = true
	return nil
}

func TestConfirmationReleasesNoHostThatFallsSilentMeanwhile(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", failedAboveDisk())
		s.vm1.in("").daemon = fallsMute{groupDaemon{s.vm1, ""}}
		if s.vm3.confirms("vm1", ""); s.releases > 0 {
			t.Error("vm1 counts as released")
		}
	})
}

// The operator cannot have looked at a stop that fails while the command waits for a leader.
func TestConfirmationDoesNotCoverAStopThatFailsAfterTheCommand(t *testing.T) {
	for _, on := range []string{"id-vm1", "id-vm3"} {
		inSite(t, func(s *site) {
			s.vm1.tell("", serving())
			m := s.find(on)
			m.catchUpTime = 2 * time.Second
			time.AfterFunc(time.Second, func() { s.vm1.tell("", failed()) })
			m.confirms("vm1", "while the command waited")
			if s.vm1.confirmations != 0 {
				t.Errorf("%s: the failure is confirmed", on)
			}
			m.confirms("vm1", "")
		})
	}
}

// Catching up takes long whenever a member is silent, which says nothing about the age of a failure.
func TestConfirmationCoversAFailureThatOnlyThisHostsLogHasLacked(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", failed())
		s.vm3.lags = true
		s.vm3.catchUpTime = 2 * time.Second
		s.vm3.confirms("vm1", "")
	})
}

func TestConfirmationIsRefusedOnlyForANewFailureOfTheNamedHost(t *testing.T) {
	const refused = "while the command waited"
	for name, c := range map[string]struct {
		on, who       string
		waits         time.Duration
		before, after Report // of vm1
		want          string
	}{
		"this host":               {"id-vm1", "", briefAnswer / 2, serving(), failed(), refused},
		"this host by its name":   {"id-vm1", "vm1", briefAnswer / 2, serving(), failed(), refused},
		"this host by its ID":     {"id-vm1", "id-vm1", briefAnswer / 2, serving(), failed(), refused},
		"another by its ID":       {"id-vm3", "id-vm1", time.Second, serving(), failed(), refused},
		"a third host fails":      {"id-vm3", "vm2", time.Second, serving(), failed(), ""},
		"the failure ends itself": {"id-vm3", "vm1", time.Second, failed(), clean(), ""},
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				s.vm1.tell("", c.before)
				m := s.find(c.on)
				m.catchUpTime = c.waits
				time.AfterFunc(c.waits/2, func() {
					if m == s.vm1 {
						m.in("").Report(c.after) // the log does not have it yet
					} else {
						s.vm1.tell("", c.after)
					}
				})
				m.confirms(c.who, c.want)
			})
		})
	}
}
