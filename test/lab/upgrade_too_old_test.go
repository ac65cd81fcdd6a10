//go:build integration && upgrade

package lab

import (
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/compat"
)

// These tests meet 0.8.0, the last release from which there is no rolling upgrade.

// refuses fails the test unless a command ends with the code, and names the culprit and the way out.
func (s *upgradeSite) refuses(on *Host, code int, culprit string, args ...string) {
	s.t.Helper()
	r, err := on.Vipd(s.t.Context(), args...)
	s.must(err)
	if r.Code != code || !strings.Contains(r.Stderr, culprit+" runs a release before 0.9.0") || !strings.Contains(r.Stderr, "hint:") {
		s.t.Fatalf("%s# vipd %s: exit code %d, want %d and a refusal because of %s\n%s%s", on, args[0], r.Code, code, culprit, r.Stdout, r.Stderr)
	}
}

// warnsOf waits until a host calls exactly these members too old.
func (s *upgradeSite) warnsOf(on *Host, old ...string) {
	s.t.Helper()
	s.await(on, "names the members that are too old", func(status control.Status) bool {
		var named []string
		for _, d := range status.Diagnostics {
			if d.Code == "member_too_old" {
				named = append(named, d.Subject)
			}
		}
		slices.Sort(named)
		return slices.Equal(named, old)
	})
}

// replaceStandbys starts an edition on all hosts but the holder, and waits until they call that too old.
func (s *upgradeSite) replaceStandbys(holder *Host, e edition) {
	s.t.Helper()
	standbys := s.holderLast(holder)[:len(s.members)-1]
	for _, h := range standbys {
		s.replace(h, e)
		s.ready()
	}
	for _, h := range standbys {
		s.warnsOf(h, holder.Name)
	}
}

func TestTooOldDaemonOrMemberRefusesTheRestart(t *testing.T) {
	t.Parallel()
	old, bridge, current := buildCommit(t, compat.EighthRelease), buildCommit(t, compat.NinthRelease), buildCurrent(t)
	s := newUpgradeSite(t, layout{fences: true}, old)
	holder, _ := s.ready()
	order := s.holderLast(holder)
	first := order[0]
	s.undisturbed("the restarts are refused", holder, func() {
		current.put(t, first)
		s.types(t, first, 0, "restart", "--supported") // or else the Ansible role of 0.9.0 uses systemctl
		s.refuses(first, control.CodeUsage, first.Name, "restart")
		s.wantVersion(first, old)

		for _, h := range order[:2] {
			bridge.put(t, h)
			s.types(t, h, 0, "restart")
			s.ready()
		}
		current.put(t, first)
		s.refuses(first, control.CodeUsage, holder.Name, "restart")
		s.wantVersion(first, bridge)

		bridge.put(t, holder)
		s.types(t, holder, 0, "restart")
		s.ready()
		s.types(t, first, 0, "restart")
		s.wantVersion(first, current)
	})
	s.fenced()
}

func TestTooOldHostIsRefusedInAJoin(t *testing.T) {
	t.Parallel()
	old, bridge, current := buildCommit(t, compat.EighthRelease), buildCommit(t, compat.NinthRelease), buildCurrent(t)
	// join starts a cluster on vm1 and a daemon on vm2, and returns the command that joins them.
	join := func(t *testing.T, member, joiner edition) (*upgradeSite, []string) {
		t.Helper()
		s := &upgradeSite{pairSite: barePairSite(t)}
		s.startAs(s.vm1, member)
		s.startAs(s.vm2, joiner)
		s.types(t, s.vm1, 0, "init")
		return s, []string{"join", s.vm1.Address.String(), "--token", s.types(t, s.vm1, 0, "token", "create")}
	}
	staysAlone := func(s *upgradeSite) {
		s.t.Helper()
		if status, err := s.vm1.Status(s.t.Context()); err != nil || len(status.Cluster.Members) != 1 {
			s.t.Errorf("after the refusal, the members are %+v: %v", status.Cluster.Members, err)
		}
	}
	t.Run("the host that joins", func(t *testing.T) {
		t.Parallel()
		s, command := join(t, current, old)
		s.refuses(s.vm2, control.CodeFailed, s.vm2.Name, command...)
		staysAlone(s)
		s.replace(s.vm2, bridge)
		s.types(t, s.vm2, 0, command...)
	})
	t.Run("the member", func(t *testing.T) {
		t.Parallel()
		s, command := join(t, old, current)
		s.refuses(s.vm2, control.CodeFailed, s.vm1.Address.String()+":7600", command...)
		staysAlone(s)
		s.replace(s.vm1, bridge)
		settled(t, s.prober, s.vm1)
		s.types(t, s.vm2, 0, command...)
	})
}

// A reboot or systemctl starts the new daemon without asking. In the end, all standbys run it.
func TestTooOldHolderIsNeitherFencedNorDoubled(t *testing.T) {
	t.Parallel()
	old, current := buildCommit(t, compat.EighthRelease), buildCurrent(t)
	for _, l := range []layout{{name: "three hosts", fences: true}, {name: "pair", pair: pair.Fence, fences: true}} {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			s := newUpgradeSite(t, l, old)
			holder, standby := s.ready()
			s.undisturbed("the standbys are upgraded", holder, func() {
				s.replaceStandbys(holder, current)
				s.refuses(standby, control.CodeUsage, holder.Name, "restart")
				s.refuses(standby, control.CodeFailed, holder.Name, "service", "stop")
			})
			s.transfer()
			s.fenced()
			s.replace(holder, current)
			s.warnsOf(standby)
			s.ready()
			s.fenced()
			s.noOverlap()
		})
	}
}

// A failed stop is the one reason for which a successor would fence a host of 0.8.0 that answers.
func TestTooOldMemberIsFencedOnlyWhenSilent(t *testing.T) {
	t.Parallel()
	old, current := buildCommit(t, compat.EighthRelease), buildCurrent(t)
	s := newUpgradeSite(t, layout{fences: true}, old)
	holder, standby := s.ready()
	s.replaceStandbys(holder, current)
	_, err := holder.WriteFile("notify.sh", "#!/bin/sh\nexit 1\n", 0o755)
	s.must(err)
	_, err = holder.Vipd(t.Context(), "transfer", standby.Name) // its result depends on the fence
	s.must(err)
	s.must(WaitFor(long, func() (bool, error) {
		return s.power.IsOff(holder) || strings.Contains(s.daemons[standby].Log(), "is not fenced while it answers"), nil
	}))
	s.fenced()
	s.must(holder.Crash())
	s.must(WaitFor(3*long, func() (bool, error) { return s.power.IsOff(holder), nil }))
	s.noOverlap()
}

func TestTooOldClusterIsUpgradedWithAllHostsStopped(t *testing.T) {
	t.Parallel()
	old, current := buildCommit(t, compat.EighthRelease), buildCurrent(t)
	for _, l := range []layout{{name: "three hosts", fences: true}, {name: "pair", pair: pair.Confirm}} {
		t.Run(l.name, func(t *testing.T) {
			t.Parallel()
			s := newUpgradeSite(t, l, old)
			holder, _ := s.ready()
			before, err := holder.Status(t.Context())
			s.must(err)
			for _, h := range s.holderLast(holder) {
				s.must(s.daemons[h].Stop())
			}
			for _, h := range s.members {
				s.startAs(h, current)
			}
			s.transfer()
			for _, h := range s.members {
				s.await(h, "has its cluster and its history", func(now control.Status) bool {
					return now.Cluster.ID == before.Cluster.ID && len(now.History) > len(before.History)
				})
				s.warnsOf(h)
				s.types(t, h, 0, "restart", "--dry-run")
			}
			s.fenced()
			s.noOverlap()
		})
	}
}
