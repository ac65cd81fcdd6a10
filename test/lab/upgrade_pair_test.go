//go:build integration && upgrade

package lab

import (
	"testing"

	"github.com/vipd/vipd/election/pair"
)

// Each version takes over from the other, and meets it again.
func TestRollingUpgradeOfAPair(t *testing.T) {
	t.Parallel()
	previous := buildPrevious(t).path
	for _, mode := range pair.Modes() {
		t.Run(string(mode), func(t *testing.T) {
			t.Parallel()
			s := barePairSite(t)
			s.pairUp(previous, mode)
			old, upgraded := s.ready()
			s.undisturbed("the standby is upgraded", old, func() {
				s.run(upgraded, vipdOf(t))
				s.ready()
			})
			for _, holder := range []*Host{old, upgraded} {
				s.failOver(holder, mode)
				s.undisturbed("the old holder returns", s.peer(holder), func() { s.boot(holder) })
			}
			s.switchover("the holder is upgraded", upgraded, func() { s.run(old, vipdOf(t)) })
			s.ready()
			s.noOverlap()
		})
	}
}

// run replaces the daemon of a host, and keeps its data.
func (s *pairSite) run(h *Host, binary string) {
	s.t.Helper()
	s.must(s.daemons[h].Stop())
	s.config.Binary = binary
	s.start(h)
}

// failOver cuts the holder's power, and waits until its peer serves.
func (s *pairSite) failOver(holder *Host, mode pair.Mode) {
	s.t.Helper()
	standby := s.peer(holder)
	s.must(holder.Crash())
	s.daemons[holder].Kill()
	if mode == pair.Confirm {
		s.waits(standby)
		s.types(s.t, standby, 0, "confirm-stopped", holder.Name)
	}
	settled(s.t, s.prober, standby)
}

// boot brings a host back after [pairSite.failOver].
func (s *pairSite) boot(h *Host) {
	s.t.Helper()
	if s.power != nil {
		s.must(s.power.On(h))
	} else {
		s.must(h.Heal())
		s.must(h.Reboot())
	}
	s.ready()
}
