package readiness

import (
	"context"
	"io/fs"
	"net/netip"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostfacts"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/services"
)

// This file examines the host as a whole: whether its next boot would start vipd, and the table of
// [hostfacts.Facts].

const (
	// hostInterval is the time between two looks at the host.
	hostInterval = 30 * time.Second
	// systemdTimeout limits the wait for systemd's answers in one look.
	systemdTimeout = 10 * time.Second
)

// HostCheck is the self-check of the host.
type HostCheck struct {
	File    func() *config.Config // of all groups
	Status  func() cluster.Status // of the default group
	Systemd services.Systemd
	Files   fs.FS // the host's file system, from its root; nil in a simulation
}

// Feature returns the loop, and its part of the default group's report.
func (h HostCheck) Feature() feature.Feature {
	w := &watch{interval: hostInterval, look: h.look}
	return feature.Feature{Name: "host check", Run: w.run, Verify: w.verify}
}

func (h HostCheck) look(ctx context.Context) (seen hostreport.SelfCheck) {
	ctx, cancel := context.WithTimeout(ctx, systemdTimeout)
	defer cancel()
	cfg := h.File()
	own := config.Unit(cfg.Name) + ".service"
	if leftOut, _ := h.Systemd.IsLeftOutOfBoot(ctx, own); leftOut { // without systemd, something else starts vipd
		seen.Notice(diag.DaemonDisabled(cfg.Node.Name, own))
	}
	if h.Files == nil {
		return seen
	}
	machine := hostfacts.Of(cfg, h.Files)
	machine.Members = h.members()
	seen.Add(machine.SelfCheck(ctx))
	return seen
}

// members is [hostfacts.Machine.Members].
func (h HostCheck) members() map[netip.Addr]string {
	s := h.Status()
	names := make(map[netip.Addr]string)
	for _, m := range s.Members {
		if at, err := netip.ParseAddrPort(m.Address); err == nil && m.ID != s.ID && !m.Witness {
			names[at.Addr()] = m.Name
		}
	}
	return names
}
