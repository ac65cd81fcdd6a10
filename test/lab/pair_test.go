//go:build integration

package lab

import (
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
)

func TestPairSwitchesOverAndSurvivesItsStandby(t *testing.T) {
	t.Parallel()
	for _, mode := range pair.Modes() {
		t.Run(string(mode), func(t *testing.T) {
			t.Parallel()
			s := newPairSite(t, mode)
			first, second := s.ready()
			s.switchover("transfer", second, func() { s.types(t, first, 0, "transfer") })
			s.switchover("pause", first, func() { s.types(t, second, 0, "pause") })
			s.types(t, second, 0, "resume")
			s.ready()
			s.switchover("shutdown", second, func() { s.must(s.daemons[first].Stop()) })
			s.undisturbed("after the shutdown", second, func() { time.Sleep(detect) })

			s.must(s.daemons[first].Restart())
			holder, standby := s.ready()
			s.undisturbed("the standby dies", holder, func() {
				s.must(standby.Crash())
				s.daemons[standby].Kill()
				outlastATakeover(t.Context())
			})
			s.noOverlap()
			s.fenced()
		})
	}
}

func TestPairInTheModeConfirmWaitsForTheOperator(t *testing.T) {
	t.Parallel()
	s := newPairSite(t, pair.Confirm)
	holder, standby := s.ready()
	s.undisturbed("a confirmation while the holder answers", holder, func() {
		s.must(holder.CutPeers(Both))
		s.waits(standby)
		if r, err := standby.Vipd(t.Context(), "confirm-stopped", holder.Name); err != nil || r.Code != control.CodeFailed {
			t.Errorf("vipd confirm-stopped: %+v, %v; want a refusal", r, err)
		}
	})

	s.must(holder.Crash())
	s.daemons[holder].Kill()
	if seen := s.watch(func() { outlastATakeover(t.Context()) }); seen.First(standby.Name) >= 0 {
		t.Errorf("%s has taken over by itself: %s", standby, seen.Summary())
	}
	if status, err := standby.Vipd(t.Context(), "status"); !strings.Contains(status.Stdout, "vipd confirm-stopped "+holder.Name) {
		t.Errorf("the status does not give the command: %+v, %v", status, err)
	}
	s.types(t, standby, 0, "confirm-stopped", holder.Name)
	settled(t, s.prober, standby)

	s.undisturbed("the old holder boots, and meets its peer only later", standby, func() {
		s.must(errors.Join(standby.Split(), holder.Reboot(), holder.Heal()))
		s.waits(holder)
		outlastATakeover(t.Context())
		s.must(standby.Heal())
		s.ready()
	})
	s.switchover("transfer", holder, func() { s.types(t, standby, 0, "transfer") })
	s.noOverlap()
}

func TestPairInTheModeFenceSwitchesOneHostOff(t *testing.T) {
	t.Parallel()
	s := newPairSite(t, pair.Fence)
	holder, standby := s.ready()
	s.must(standby.Split())
	settled(t, s.prober, standby)
	s.fenced(holder)

	s.undisturbed("the fenced host boots, and meets its peer only later", standby, func() {
		s.must(s.power.On(holder))
		s.waits(holder)
		outlastATakeover(t.Context())
		time.Sleep(detect) // fencing.timeout, for which one of the hosts waits
		s.must(standby.Heal())
		s.ready()
	})
	s.fenced(holder)
	s.noOverlap()
}

func TestPairInTheModeAvailableKeepsOneHolder(t *testing.T) {
	t.Parallel()
	signal := func(sig unix.Signal) func(*pairSite, *Host) error {
		return func(s *pairSite, h *Host) error { return s.daemons[h].Signal(sig) }
	}
	for name, c := range map[string]struct{ fault, repair func(*pairSite, *Host) error }{
		"crash": {
			func(s *pairSite, h *Host) error { defer s.daemons[h].Kill(); return h.Crash() },
			func(_ *pairSite, h *Host) error { return errors.Join(h.Reboot(), h.Heal()) },
		},
		"hung daemon":   {signal(unix.SIGSTOP), signal(unix.SIGCONT)},
		"killed daemon": {signal(unix.SIGKILL), func(s *pairSite, h *Host) error { return s.daemons[h].Restart() }},
		"pulled cable": {
			func(_ *pairSite, h *Host) error { return h.PullCable() },
			func(s *pairSite, h *Host) error {
				s.await(h, "gives the VIP up", func(status control.Status) bool { return !status.Lease.Held })
				return h.PlugCable()
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newPairSite(t, pair.Available)
			holder, standby := s.ready()
			seen := s.watch(func() { s.must(c.fault(s, holder)); settled(t, s.prober, standby) })
			if t.Log(seen.Summary()); seen.Longest() > 2*detect {
				t.Error("the failover took longer than 2 × detect")
			}
			s.undisturbed("the old holder returns", standby, func() { s.must(c.repair(s, holder)); s.ready() })
			s.noOverlap()
		})
	}
}

func TestPairInTheModeAvailableKeepsAHolderThatClientsReach(t *testing.T) {
	t.Parallel()
	s := newPairSite(t, pair.Available)
	holder, standby := s.ready()
	s.undisturbed("the peer port is blocked", holder, func() {
		s.must(holder.CutPeers(Both))
		s.waits(standby)
		outlastATakeover(t.Context())
		s.must(holder.Heal())
		s.ready()
	})
	s.undisturbed("the standby's cable is pulled", holder, func() {
		s.must(standby.PullCable())
		outlastATakeover(t.Context())
		s.must(standby.PlugCable())
		s.ready()
	})
}

func TestPairInTheModeAvailableHealsASplit(t *testing.T) {
	t.Parallel()
	s := newPairSite(t, pair.Available)
	winner, loser := s.ready()
	s.must(winner.Split())
	s.await(loser, "holds", func(status control.Status) bool { return status.Lease.Held })
	s.types(t, loser, 0, "freeze")
	time.Sleep(detect)

	s.must(winner.Heal())
	if after := s.watch(func() { s.ready() }); after.Overlap() > 2*detect || after.Longest() > 0 || s.prober.Answering() != winner {
		t.Errorf("%s should remain alone within 2 × detect, without an outage: %s", winner, after.Summary())
	}
	var both time.Duration // Overlap would lack the rounds that a starved prober has left out
	for _, span := range s.prober.Timeline(0).Spans() {
		if span.Answered.Len() > 1 {
			both += span.Length()
		}
	}
	told := regexp.MustCompile(loser.Name + ` also held for (\S+); undone on ` + loser.Name + `: vipd freeze$`)
	for _, h := range []*Host{winner, loser} {
		var found []string
		s.await(h, "has the overlap and the lost command in its history", func(status control.Status) bool {
			for _, change := range status.History {
				found = append(found, told.FindStringSubmatch(change.Reason)...)
			}
			return len(found) > 0
		})
		recorded, err := time.ParseDuration(found[1])
		if err != nil || (recorded-both).Abs() > detect/3 {
			t.Errorf("two hosts answered for %v, but %s says %v: %v", both, h, recorded, err)
		}
	}
	s.switchover("transfer", loser, func() { s.types(t, winner, 0, "transfer") })
}

func TestPairRestartsAndGrowsWithoutAnOutage(t *testing.T) {
	t.Parallel()
	s := newPairSite(t, pair.Available)
	holder, standby := s.ready()
	s.undisturbed("vipd restart", holder, func() {
		s.types(t, standby, 0, "restart")
		s.types(t, holder, 0, "restart")
		s.ready()
	})
	third := s.Hosts[2]
	s.undisturbed("a third host joins", holder, func() {
		s.start(third)
		s.must(third.Join(t.Context(), standby))
		s.await(standby, "is one of three voters", func(status control.Status) bool {
			return status.Cluster.Pair == nil && voters(status) == 3 && len(status.Cluster.Members) == 3
		})
		s.ready()
	})

	// In a pair the holder would stay, or both would hold.
	s.must(holder.Split())
	s.must(WaitFor(long, func() (bool, error) { h := s.prober.Answering(); return h != nil && h != holder, nil }))
	s.noOverlap()
}
