package dirty

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/fence/watchdog"
)

const dogTimeout = 10 * time.Second

func (s *site) with(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// run runs the keeper's goroutines until stop is called or the test ends.
func (m *machine) run() (stop func()) {
	ctx, cancel := context.WithCancel(m.t.Context())
	go m.keeper.Run(ctx)
	go m.keeper.RunWatchdog(ctx)
	return func() { cancel(); synctest.Wait() }
}

func (m *machine) lease(group string, term uint64) { m.with(func() { m.leases[group] = term }) }

func (m *machine) reload(timeout time.Duration) {
	m.with(func() {
		if m.watchdog = (watchdog.Settings{}); timeout > 0 {
			m.watchdog = watchdog.Settings{Device: "/dev/watchdog", Timeout: timeout}
		}
	})
	m.in("").Reconfigured()
	synctest.Wait()
}

// withWatchdogs lets vm1 serve the default group in term 3, on hosts that have no other fencing.
func withWatchdogs(t *testing.T, test func(s *site, freeze func())) {
	t.Helper()
	inSite(t, func(s *site) {
		for _, m := range []*machine{s.vm1, s.vm2} {
			m.noDevice, m.leases = true, make(map[string]uint64)
			m.reload(dogTimeout)
		}
		s.vm1.dog.Step, s.vm1.held = 4*time.Second, 3
		s.vm1.lease("", 3)
		s.vm1.finds("", marked(), "")
		s.vm1.tell("", serving())
		s.unreleased = []Identity{s.vm1.identity()}
		test(s, s.vm1.run())
	})
}

// rounded is what the driver of vm1 makes of dogTimeout.
const rounded = 12 * time.Second

func (m *machine) after(d, wantTimeout time.Duration, wantResets int) {
	m.t.Helper()
	synctest.Sleep(d)
	if timeout, resets := m.dog.State(); timeout != wantTimeout || resets != wantResets {
		m.t.Errorf("%s: the timeout is %s after %d resets, want %s after %d", m.Name, timeout, resets, wantTimeout, wantResets)
	}
}

// takeOver gives vm2 the lease of a silent vm1.
func (s *site) takeOver() {
	s.vm1.lease("", 0)
	s.with(func() { s.vm1.silent = true })
	s.vm2.lease("", 4)
}

func TestWatchdogIsFedOnlyUnderEveryLease(t *testing.T) {
	withWatchdogs(t, func(s *site, _ func()) {
		s.unreleased = nil
		s.vm1.lease("db", 3)
		s.vm1.finds("db", hooksOnly(marked()), "")
		s.vm1.after(time.Minute, rounded, 0)
		s.vm1.lease("db", 0)
		s.vm1.after(rounded-2*time.Second, rounded, 0)
		s.vm1.tell("db", hooksOnly(clean()))
		s.vm1.after(time.Minute, rounded, 0)
		s.vm1.lease("", 0)
		s.vm1.tell("", stopping())
		s.vm1.after(rounded, 0, 1)
	})
}

func TestWatchdogIsDisarmedByAVerifiedStop(t *testing.T) {
	withWatchdogs(t, func(s *site, _ func()) {
		s.vm1.lease("", 0)
		s.with(func() { s.noLeader = true })
		s.vm1.tell("", clean())
		s.vm1.after(0, 0, 0)
	})
}

func TestSuccessorWaitsOutTheRecordedTimeout(t *testing.T) {
	withWatchdogs(t, func(s *site, _ func()) {
		s.vm2.reload(2 * time.Second)
		s.takeOver()
		began := time.Now()
		s.vm2.finds("", marked(), "vm1 resetting")
		time.Sleep(time.Until(began.Add(watchdog.Wait(rounded) - time.Millisecond)))
		s.vm2.finds("", marked(), "vm1 resetting")
		s.vm2.finds("", marked(), "")
		if s.vm2.finds("", marked(), ""); !slices.Equal(s.vm2.expired, []string{"vm1"}) {
			s.t.Errorf("it has logged the expiry of %q", s.vm2.expired)
		}
	})
}

func TestSuccessorRestartsItsWait(t *testing.T) {
	for name, change := range map[string]func(*site){
		"in another term":    func(s *site) { s.vm2.lease("", 6) },
		"for another record": func(s *site) { s.vm1.tell("", failed()) },
	} {
		for _, when := range []time.Duration{rounded, 0} { // before the end of the wait
			withWatchdogs(t, func(s *site, freeze func()) {
				s.takeOver()
				freeze()
				s.vm2.finds("", marked(), "vm1 resetting")
				time.Sleep(watchdog.Wait(rounded) - when)
				change(s)
				s.vm2.finds("", marked(), "vm1 resetting")
				if h := s.vm2.finds("", marked(), "vm1 resetting"); len(h) == 1 && h[0].Limit < 2*rounded {
					s.t.Errorf("%s: the wait goes on for %s", name, h[0].Limit)
				}
			})
		}
	}
}

func TestSuccessorHasNoProofByWatchdog(t *testing.T) {
	for name, change := range map[string]func(*site){
		"for a later tenure":            func(s *site) { s.vm1.held = 4 },
		"for a tenure it cannot see":    func(s *site) { s.vm1.held = 0 },
		"for a host that is removed":    func(s *site) { s.vm1.removed, s.unreleased = true, nil },
		"without a lease":               func(s *site) { s.vm2.leases = nil },
		"for a run without a guard":     func(s *site) { s.records[0].Runs = append(s.records[0].Runs, Run{Service: true}) },
		"for a record without a tenure": func(s *site) { s.records[0].Tenures, s.unreleased = nil, nil },
		"for a released guard":          func(s *site) { s.vm1.reload(0) },
		"for another group's run":       func(s *site) { s.vm1.lease("db", 3); s.vm1.tell("db", marked()); synctest.Wait() },
	} {
		t.Run(name, func(t *testing.T) {
			withWatchdogs(t, func(s *site, freeze func()) {
				s.vm2.lease("", 4)
				change(s)
				freeze()
				s.with(func() { s.vm1.silent = true })
				s.vm2.finds("", marked(), "vm1 silent")
				time.Sleep(time.Hour)
				s.vm2.finds("", marked(), "vm1 silent")
			})
		})
	}
}

func TestHolderThatRecordedItsStopNeedsNoWatchdog(t *testing.T) {
	withWatchdogs(t, func(s *site, _ func()) {
		s.vm1.tell("", clean())
		s.takeOver()
		s.vm2.releaseErr = errDown
		s.vm2.finds("", marked(), "")
		s.vm2.releaseErr = nil
		s.vm2.finds("", marked(), "")
		before := s.releases
		if s.vm2.finds("", marked(), ""); s.releases != before {
			s.t.Error("its release is recorded again")
		}
	})
}

func TestProofByWatchdogCoversOneGroup(t *testing.T) {
	withWatchdogs(t, func(s *site, freeze func()) {
		freeze()
		s.records[0].Runs = append(s.records[0].Runs, Run{Group: "db", Service: true, Watchdog: rounded})
		s.takeOver()
		s.vm2.finds("", marked(), "vm1 resetting")
		time.Sleep(watchdog.Wait(rounded))
		s.vm2.in("").expire()
		s.vm2.finds("", marked(), "")
		if runs := s.records[0].Runs; len(runs) != 1 || runs[0].Group != "db" || len(s.vm2.expired) != 1 {
			s.t.Errorf("the log has %+v after the expiry of %q", runs, s.vm2.expired)
		}
	})
}

func TestWatchdogIsArmedForNoIdleOrConfirmedHost(t *testing.T) {
	idle, confirmed := part{Failure: "busy"}, part{Report: failed(), wasFenced: true}
	if idle.needsGuard("") || confirmed.needsGuard("") {
		t.Errorf("idle: %t; confirmed: %t", idle.needsGuard(""), confirmed.needsGuard(""))
	}
}

func TestWatchdogGuardsTwoGroupsThatStartTogether(t *testing.T) {
	withWatchdogs(t, func(s *site, _ func()) {
		s.with(func() { s.unreleased = nil })
		s.vm1.tell("", clean())
		s.vm2.in("").Report(marked())
		s.vm2.finds("db", hooksOnly(marked()), "")
	})
}

func TestRecordLosesTheTenureWithTheKey(t *testing.T) {
	withWatchdogs(t, func(s *site, _ func()) {
		s.vm1.tell("", clean())
		synctest.Wait()
		if s.vm1.reload(0); len(s.vm1.Records()[0].Tenures) > 0 {
			s.t.Errorf("the log has %+v", s.vm1.Records())
		}
	})
}

// A new process has a run twice, from the note and from the log, and knows no term.
func TestRecordOfANewProcessStaysGuarded(t *testing.T) {
	for _, report := range []Report{unprobed(), failed()} {
		withWatchdogs(t, func(s *site, freeze func()) {
			freeze()
			s.vm1.start("first")
			report.Term = 0
			s.vm1.tell("", report)
			s.takeOver()
			s.vm2.finds("", marked(), "vm1 resetting")
		})
	}
}

func TestRebootEndsAGuard(t *testing.T) {
	withWatchdogs(t, func(s *site, freeze func()) {
		freeze()
		s.vm1.dog.PowerOff()
		s.vm1.start("second")
		s.vm1.tell("", unprobed())
		if r := s.vm1.Records()[0]; len(r.Runs) != 0 || r.Tenures[""] != 3 {
			s.t.Errorf("the log has %+v", r)
		}
	})
}

func TestRebootClearsAGuardedItemThatHasLeftTheFile(t *testing.T) {
	for _, c := range []struct {
		boot, group string
		left        bool
	}{{"second", "", false}, {"first", "", true}, {"second", "db", false}} {
		withWatchdogs(t, func(s *site, freeze func()) {
			if freeze(); c.boot != "first" {
				s.vm1.dog.PowerOff()
			}
			s.vm1.start(c.boot)
			s.vm1.tell(c.group, hooksOnly(clean()))
			if r := s.vm1.Records()[0]; (len(r.Runs) > 0) != c.left {
				s.t.Errorf("%+v: the log has %+v", c, r)
			}
		})
	}
}

func TestRebootKeepsAnUnguardedItemThatHasLeftTheFile(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.start("second")
		if s.vm1.tell("", hooksOnly(clean())); len(s.records[0].Runs) == 0 {
			s.t.Error("the log has lost it")
		}
	})
}

func TestGuardedItemStaysWithItsGroupUntilItHasStopped(t *testing.T) {
	for _, c := range []struct {
		report Report
		resets int
	}{{stopping(), 1}, {clean(), 0}} {
		withWatchdogs(t, func(s *site, _ func()) {
			r := stopping()
			r.Service = Stopped
			s.vm1.tell("", r)
			s.vm1.lease("", 0)
			s.vm1.in("").End()
			s.vm1.lease("db", 3)
			s.vm1.tell("db", c.report)
			s.vm1.after(rounded, 0, c.resets)
		})
	}
}

func TestReleaseCoversWhatAGroupHasLeftAndNothingElse(t *testing.T) {
	o := newOwn()
	o.inherit([]Run{
		{Group: "a", Items: []string{"disk"}, Watchdog: 1},
		{Group: "a", Items: []string{"web"}, Watchdog: 1},
		{Group: "b", Items: []string{"disk"}, Watchdog: 1},
	}, false)
	o.releasing = map[string]bool{"a": true}
	if o.liftReleased(); len(o.left) != 3 || len(o.guarded()) != 1 || o.guarded()[0].Group != "b" || len(o.releasing) > 0 {
		t.Errorf("got %+v", o)
	}
}

func TestWatchdogKeepsItsTimeoutWhileAnyRunIsGuarded(t *testing.T) {
	withWatchdogs(t, func(s *site, freeze func()) {
		freeze()
		s.vm1.reload(time.Minute)
		s.vm1.lease("db", 3)
		s.vm1.finds("db", hooksOnly(marked()), errRearming.Error())
		s.vm1.after(0, rounded, 0)
	})
}

func TestWatchdogEndsTheWaitForADeadFenceDevice(t *testing.T) {
	withWatchdogs(t, func(s *site, _ func()) {
		s.takeOver()
		s.vm2.noDevice = false
		go s.vm2.in("").Run(s.t.Context())
		began := time.Now()
		s.vm2.finds("", marked(), "vm1 silent")
		proved := s.vm2.awaitProof(s.vm1, time.Hour)
		if late := time.Since(began) - watchdog.Wait(rounded); !proved || late < 0 || late > time.Second {
			s.t.Errorf("proved is %t, %s after the wait", proved, late)
		}
	})
}

func TestReloadChangesTheWatchdogOnlyAfterTheLog(t *testing.T) {
	for timeout, want := range map[time.Duration]time.Duration{0: 0, time.Minute: time.Minute, 2 * time.Second: 4 * time.Second} {
		withWatchdogs(t, func(s *site, _ func()) {
			s.with(func() { s.noLeader = true })
			s.vm1.reload(timeout)
			if s.vm1.after(time.Minute, rounded, 0); !s.vm1.keeper.Releasing() {
				s.t.Error("the release is over")
			}
			s.with(func() { s.noLeader = false })
			s.vm1.after(2*time.Minute, want, 0)
			if got := s.vm1.Records()[0].Runs[0].Watchdog; got != want || s.vm1.keeper.Releasing() {
				s.t.Errorf("the log has the timeout %s, want %s", got, want)
			}
		})
	}
}

func TestNewProcessPreventsTheResetOnlyByAStop(t *testing.T) {
	for name, c := range map[string]struct {
		report Report
		resets int
	}{"it stops": {clean(), 0}, "the stop fails": {failed(), 1}, "it does not get that far": {unprobed(), 1}} {
		t.Run(name, func(t *testing.T) {
			withWatchdogs(t, func(s *site, freeze func()) {
				s.vm1.lease("", 0)
				s.with(func() { s.noLeader = true })
				for range rounded / time.Second { // only the first crash may feed
					freeze()
					s.vm1.start("first")
					freeze = s.vm1.run()
					s.vm1.tell("", c.report)
					time.Sleep(time.Second)
				}
				s.vm1.after(0, 0, c.resets)
			})
		})
	}
}

func TestLateFeedUsesUpTheFeedOfACrash(t *testing.T) {
	withWatchdogs(t, func(s *site, freeze func()) {
		freeze()
		s.vm1.process.Before = func() { time.Sleep(rounded / 2) }
		s.vm1.keeper.syncWatchdog()
		time.Sleep(rounded - time.Second)
		s.vm1.process.Kill()
		s.vm1.after(time.Second, 0, 1)
	})
}

func TestStandbyArmsOnlyAfterAFailedStop(t *testing.T) {
	withWatchdogs(t, func(s *site, _ func()) {
		s.vm2.run()
		s.vm2.tell("", stopping())
		s.vm2.after(time.Minute, 0, 0)
		s.vm2.tell("", failed())
		s.vm2.after(0, dogTimeout, 0)
		s.takeOver()
		s.vm2.lease("", 0)
		s.vm3.noDevice, s.vm3.leases, s.unreleased = true, map[string]uint64{"": 4}, nil
		s.vm3.finds("", marked(), "vm1 resetting, vm2 resetting")
		s.vm2.after(dogTimeout, 0, 1)
	})
}

func TestHostThatCannotArmStartsNothing(t *testing.T) {
	withWatchdogs(t, func(s *site, _ func()) {
		s.takeOver()
		g := s.vm2.in("")
		failed := g.NextObstacle()
		s.vm2.dog.SetFault(errDown)
		s.vm2.finds("", marked(), errDown.Error())
		<-failed
		if s.vm2.dog.SetFault(nil); !errors.Is(g.Obstacle(), errDown) {
			s.t.Error("the host is eligible at once")
		}
		if time.Sleep(armRetry); g.Obstacle() != nil {
			s.t.Errorf("the obstacle stays: %v", g.Obstacle())
		}
	})
}
