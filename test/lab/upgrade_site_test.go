//go:build integration && upgrade

package lab

import (
	"testing"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
)

// layout is the kind of cluster that an [upgradeSite] has.
type layout struct {
	name   string
	pair   pair.Mode // "" for three hosts
	fences bool
}

// upgradeSite is a cluster with a service, in which each host has a program of its own.
type upgradeSite struct {
	*pairSite
	layout
	members []*Host
}

// newUpgradeSite returns a cluster whose hosts all run one edition, and are ready for a fault.
func newUpgradeSite(t *testing.T, l layout, first edition) *upgradeSite {
	t.Helper()
	s := &upgradeSite{pairSite: barePairSite(t), layout: l}
	s.members = s.Hosts
	if l.pair != "" {
		s.members = s.Hosts[:2]
	}
	if l.fences {
		power, err := s.StartPowerSwitch(detect)
		s.must(err)
		s.power = power
		s.config.More = power.Keys
	}
	for _, h := range s.members {
		s.startAs(h, first)
	}
	s.types(t, s.vm1, 0, "init")
	for _, h := range s.members[1:] {
		s.must(h.Join(t.Context(), s.vm1))
	}
	if l.pair != "" {
		s.types(t, s.vm1, 0, "pair", string(l.pair))
	}
	s.ready()
	return s
}

// startAs installs an edition on a host whose daemon does not run, and starts it.
func (s *upgradeSite) startAs(h *Host, e edition) {
	s.t.Helper()
	notify, err := h.InstallNotify()
	s.must(err)
	e.put(s.t, h)
	s.config.Binary = program(h)
	s.config.Notify = notify
	s.config.Pins = true
	s.start(h)
}

// replace changes the edition of a host as a reboot or systemctl would.
func (s *upgradeSite) replace(h *Host, e edition) {
	s.t.Helper()
	s.must(s.daemons[h].Stop())
	s.startAs(h, e)
}

// holderLast returns the members in the order of an upgrade.
func (s *upgradeSite) holderLast(holder *Host) (order []*Host) {
	for _, h := range s.members {
		if h != holder {
			order = append(order, h)
		}
	}
	return append(order, holder)
}

// wantVersion fails the test unless the daemon of the host is of that edition.
func (s *upgradeSite) wantVersion(h *Host, e edition) {
	s.t.Helper()
	status, err := h.Status(s.t.Context())
	if err != nil || status.Node.Version != e.version {
		s.t.Fatalf("%s runs version %q, want %s: %v", h, status.Node.Version, e.version, err)
	}
}

// transfer moves the VIP to a standby by a switchover.
func (s *upgradeSite) transfer() {
	s.t.Helper()
	holder, standby := s.ready()
	s.types(s.t, holder, 0, "transfer", standby.Name)
	settled(s.t, s.prober, standby)
	s.await(standby, "has recorded the switchover", func(status control.Status) bool {
		return len(status.History) > 0 && status.History[0].To == standby.Name && status.History[0].Planned
	})
}

// crashHolder cuts the holder's power, waits for the failover, and boots the host again. It returns that host.
func (s *upgradeSite) crashHolder() *Host {
	s.t.Helper()
	holder, _ := s.ready()
	if s.pair != "" {
		s.failOver(holder, s.pair)
	} else {
		s.must(holder.Crash())
		s.daemons[holder].Kill()
		s.must(WaitFor(long, func() (bool, error) {
			next := s.prober.Answering()
			return next != nil && next != holder && (!s.fences || s.power.IsOff(holder)), nil
		}))
	}
	s.boot(holder)
	return holder
}
