package supervisor

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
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
			s.IsProbed = c.ExplicitDrillProbe() != ""
			s.Started = g.Units.LastDisturbed()
			for _, a := range c.VIP.Addresses {
				s.VIPs = append(s.VIPs, a.Prefix.Addr())
			}
		}
		return s
	})
	return nil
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

// DrillTarget returns what the members probe in a drill: drill.probe, the port of a check, or one of the units.
func (g *Supervisor) DrillTarget() string {
	c := g.Settings()
	learned := ""
	if ports := g.audit.Ports(); len(ports) > 0 && len(c.VIP.Addresses) > 0 {
		learned = "tcp://" + netip.AddrPortFrom(c.VIP.Addresses[0].Prefix.Addr(), ports[0]).String()
	}
	return cmp.Or(c.DrillProbe, learned)
}

// Ports returns the TCP ports that are known to be the service's, the best one first: that of drill.probe or of a
// check, those of the key liveness, and those on which the units listen.
func (g *Supervisor) Ports() (ports []uint16) {
	c := g.Settings()
	ports = append(ports, hostreport.Target(c.DrillProbe).Port())
	for _, item := range c.Services {
		ports = append(ports, item.Liveness.Port())
	}
	ports = append(ports, g.audit.Ports()...)
	return slices.DeleteFunc(ports, func(port uint16) bool { return port == 0 })
}

// portsOfUnits returns the TCP ports on which the units listen, or else the one on which they did on the last holder.
// A port of drill.probe or of a check says nothing about the units, since another program or the kernel may serve it.
func (g *Supervisor) portsOfUnits() []uint16 {
	if ports := g.audit.Ports(); len(ports) > 0 {
		return ports
	}
	port := g.TestedPort()
	if port == 0 || port == hostreport.Target(g.Settings().DrillProbe).Port() {
		return nil
	}
	return []uint16{port}
}
