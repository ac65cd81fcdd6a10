package supervisor

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/serviceport"
	"github.com/vipd/vipd/internal/services"
)

// This file looks for mistakes in the set-up of the group's units, such as a unit that also starts at boot, or one that
// does not listen at the VIPs. It only reports them, and stops nothing.

// auditUnits examines the files and the ports of the group's units until ctx ends. It begins when the group first has one.
func (g *Supervisor) auditUnits(ctx context.Context) error {
	for next := g.configured.Next(); len(g.Active().Services) == 0; next = g.configured.Next() {
		select {
		case <-next:
		case <-ctx.Done():
			return nil
		}
	}
	g.audit.Run(ctx, g.Systemd, func() services.Subject {
		g.SetUnserved(g.whyUnserved())
		c := g.Active()
		s := services.Subject{Items: c.Services, Listed: feature.Units(g.Host.File())}
		if g.Agent.State().Holding(time.Now()).Service == cluster.ServiceUp && len(c.Services) > 0 {
			s.IsProbed = c.DrillProbe != ""
			s.Started = g.Units.LastDisturbed()
			s.Open = openAddresses(g.Sockets())
			for _, a := range c.VIP.Addresses {
				s.VIPs = append(s.VIPs, a.Prefix.Addr())
			}
		}
		return s
	})
	return nil
}

// openAddresses returns where some sockets accept TCP connections, sorted.
func openAddresses(all []netstate.Listener) (open []netip.AddrPort) {
	for _, l := range all {
		if !l.UDP {
			open = append(open, l.At)
		}
	}
	slices.SortFunc(open, netip.AddrPort.Compare)
	return slices.Compact(open)
}

// whyUnserved returns why clients do not reach the units although systemd calls them active, or "".
func (g *Supervisor) whyUnserved() string {
	for _, d := range g.unitDiagnostics() {
		if slices.Contains(diag.Unserving(), d.Code) {
			return d.Text
		}
	}
	return ""
}

// unitDiagnostics returns what this host knows about the group's items. The other hosts show it too.
func (g *Supervisor) unitDiagnostics() []diag.Diagnostic {
	return slices.Concat(g.Units.Diagnostics(), g.audit.Diagnostics())
}

// UnitWarnings returns what is unwise about the units of file.
func (g *Supervisor) UnitWarnings(ctx context.Context, file *config.Config) (all []diag.Diagnostic) {
	listed := feature.Units(file)
	for _, item := range listed {
		found, _ := services.Inspect(ctx, g.Systemd, item, listed) // the file has been validated
		all = append(all, found...)
	}
	return all
}

// UnitPorts returns the TCP ports on which the group's units accept clients at a VIP.
func (g *Supervisor) UnitPorts() []uint16 { return g.audit.Ports() }

// expectedPorts returns the TCP ports that the units will probably open, the main one first. Those are the ones that they
// have, or else had on the last holder. The port of drill.probe or of a check says nothing about the units, since
// another program or the kernel may serve it.
func (g *Supervisor) expectedPorts() []uint16 {
	if ports := g.audit.Ports(); len(ports) > 0 {
		return ports
	}
	ofChecks := serviceport.Named(&config.Config{DrillProbe: g.Settings().DrillProbe, Checks: g.Settings().Checks})
	return slices.DeleteFunc(g.LastPorts(), func(port uint16) bool { return slices.Contains(ofChecks, port) })
}
