//go:build integration && upgrade

package lab

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/vipd/vipd/test/compat"
	"github.com/vipd/vipd/test/testkit"
)

// The service of the test below. The stop of its unit fails while /run/stuck exists.
const (
	mixedServices = "services: [{ocf: 'test:liar', params: {text: x}}, data]\n"
	mixedRuns     = "test -e /run/liar && systemctl is-active data"
	mixedRests    = "! test -e /run/liar && ! systemctl is-active data"
)

// relink points link at target.
func relink(t *testing.T, link, target string) {
	t.Helper()
	if err := errors.Join(os.RemoveAll(link), os.Symlink(target, link)); err != nil {
		t.Fatal(err)
	}
}

// fenced checks which hosts the fence devices of a host have switched off, and switches them on again.
func (s *unitSite) fenced(by *System, want string) {
	s.Helper()
	if got := s.run(by, "cd /out; grep -lx off vm1 vm2 | xargs printf %s; printf on | tee vm1 >vm2"); got != want {
		s.fatal("%s has fenced %q, want %q", by.Host, got, want)
	}
}

// vm1 runs this release, and vm2 the last one that has no record of the dirty hosts.
func TestDowngradeOfOneHostKeepsTheRuleForTheService(t *testing.T) {
	t.Parallel()
	current, previous, witness := vipdOf(t), buildCommit(t, compat.FourthRelease).path, filepath.Join(t.TempDir(), "vipd")
	relink(t, witness, current)
	s := newSiteOf(t, witness, detect, mixedServices+fencingKey, map[string]string{
		"opt/previous": testkit.Read(t, previous),
		"opt/current":  testkit.Read(t, current),
		agentFile:      testAgent,
		"out/vm1":      "on",
		"out/vm2":      "on",

		"etc/systemd/system/data.service": tracedUnit("ExecStop=test ! -e /run/stuck\n"),
	})
	const downgrade = "systemctl stop vipd && vipd release && install /opt/previous /usr/bin/vipd && systemctl start vipd"
	s.run(s.vm2, downgrade)

	for _, move := range []struct {
		fences      bool
		away, again func(from, to *System)
	}{
		{false, func(from, to *System) { s.run(from, "vipd transfer "+to.Host.Name) }, func(from, _ *System) { s.run(from, mixedRests) }},
		{false, func(from, _ *System) { s.run(from, "systemctl stop vipd && "+mixedRests) }, func(from, _ *System) { s.run(from, "systemctl start vipd") }},
		{true, func(from, _ *System) { s.must(from.Host.Crash()) }, func(from, _ *System) { s.must(errors.Join(from.Host.Reboot(), from.Host.Heal())) }},
	} {
		for _, hosts := range [][2]*System{{s.vm1, s.vm2}, {s.vm2, s.vm1}} {
			from, to, want := hosts[0], hosts[1], ""
			if move.fences {
				want = from.Host.Name
			}
			s.awaitReady(from)
			move.away(from, to)
			s.eventually(to, mixedRuns)
			s.fenced(to, want)
			move.again(from, to)
		}
	}
	s.awaitReady(s.vm1)
	s.fenced(s.vm1, "")
	s.fenced(s.vm2, "")

	// Without fencing, only the new record has the failed stop of a unit.
	const waits = "vipd status | grep 'vipd confirm-stopped vm1' && grep 'the services wait' /out/log && " + mixedRests
	s.upgrade(s.vm2)
	for _, h := range []*System{s.vm2, s.vm1} {
		s.run(h, "sed -i '/^fencing:/d' /etc/vipd/vipd.yaml && vipd reload")
	}
	s.awaitReady(s.vm1)
	s.run(s.vm1, "touch /run/stuck; systemctl stop vipd")
	s.eventually(s.vm2, waits)

	restartWitness := func(binary string) {
		relink(t, witness, binary)
		s.must(s.Hosts[2].Reboot())
		s.eventually(s.vm2, `vipd status -o json | grep '"reachable": 2'`)
	}
	s.run(s.vm2, downgrade)
	restartWitness(previous)
	s.holds(s.vm2)
	restartWitness(current)
	s.run(s.vm2, "systemctl stop vipd && : >/out/log")
	s.upgrade(s.vm2)
	s.eventually(s.vm2, waits)
	s.run(s.vm2, "vipd confirm-stopped vm1")
	s.eventually(s.vm2, mixedRuns)
	if seen := s.prober.Timeline(0); seen.Overlap() != 0 {
		t.Errorf("two hosts answered: %v", seen.Overlaps())
	}
}

// awaitReady waits until a host runs the service, and a failover would work.
func (s *unitSite) awaitReady(holder *System) {
	s.Helper()
	s.eventually(holder, mixedRuns+` && vipd status -o json | tr -d ' \n' | grep -F '`+failoverReady+`'`)
}

func (s *unitSite) must(err error) {
	s.Helper()
	if err != nil {
		s.fatal("%v", err)
	}
}
