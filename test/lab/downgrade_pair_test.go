//go:build integration && upgrade

package lab

import (
	"errors"
	"strings"
	"testing"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/compat"
)

// run replaces the daemon of a host, and keeps its data.
func (s *pairSite) run(h *Host, binary string) {
	s.t.Helper()
	if d := s.daemons[h]; d != nil {
		s.must(d.Stop())
	}
	s.config.Binary = binary
	s.start(h)
}

func TestDowngradedHostDoesNotBecomeHalfOfAPair(t *testing.T) {
	t.Parallel()
	previous, current := buildCommit(t, compat.FifthRelease).path, vipdOf(t)
	for name, binaries := range map[string][2]string{"standby": {current, previous}, "holder": {previous, current}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := barePairSite(t)
			s.run(s.vm1, binaries[0])
			s.run(s.vm2, binaries[1])
			s.form()
			settled(t, s.prober, s.vm1)
			s.undisturbed("the attempts", s.vm1, func() {
				for i, h := range []*Host{s.vm1, s.vm2} {
					r, err := h.Vipd(t.Context(), "witness", "add", pair.Available.URL())
					if err != nil || r.Code == 0 || binaries[i] == current && !strings.Contains(r.Stderr, "hint: upgrade vipd") {
						t.Errorf("%s should refuse, and say why if it knows pairs: %+v, %v", h, r, err)
					}
				}
			})
			for _, h := range []*Host{s.vm1, s.vm2} {
				s.await(h, "has one voter", func(status control.Status) bool {
					return voters(status) == 1 && len(status.Cluster.Members) == 2 && status.Cluster.Pair == nil
				})
			}

			s.run(s.vm1, current)
			s.run(s.vm2, current)
			s.types(t, s.vm1, 0, "pair", "available")
			s.ready()
		})
	}
}

// The earlier release cannot learn of a takeover, so it must never hold without its peer.
func TestDowngradedHostNeverUsesTheCastingVote(t *testing.T) {
	t.Parallel()
	previous := buildCommit(t, compat.FifthRelease).path
	s := newPairSite(t, pair.Confirm)
	old, current := s.ready()
	s.must(old.Crash())
	s.daemons[old].Kill() // its ledger says that it keeps the vote
	s.waits(current)
	s.types(t, current, 0, "confirm-stopped", old.Name)
	settled(t, s.prober, current)

	s.undisturbed("the old holder starts with the earlier release", current, func() {
		s.must(errors.Join(current.Split(), old.Heal()))
		s.types(t, old, 0, "release")
		s.run(old, previous)
		outlastATakeover(t.Context())
		s.must(current.Heal())
		outlastATakeover(t.Context())
	})
	s.undisturbed("it is upgraded again", current, func() {
		s.run(old, vipdOf(t))
		s.ready()
	})

	s.run(old, previous)
	s.ready()
	s.switchover("transfer to the earlier release", old, func() { s.types(t, current, 0, "transfer") })
	s.must(old.Split())
	outlastATakeover(t.Context())
	if s.prober.Answering() == old {
		t.Errorf("%s holds without its peer", old)
	}
	s.must(old.Heal())
	s.ready()
	s.noOverlap()
}
