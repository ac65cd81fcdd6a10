package readiness

import (
	"context"
	"net/netip"
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/serviceport"
	"github.com/vipd/vipd/vip/lan"
)

// This file finds the ports of a group's service, and runs this host's part in their test. port_findings.go turns the
// results of all hosts into diagnostics.

// watchServicePorts runs this host's part of the test.
func (g *GroupCheck) watchServicePorts(ctx context.Context) error {
	g.ports.Run(ctx, lanwatch.PortConfig{
		Service:  g.service,
		Ports:    g.listPorts,
		Status:   g.Node.Outline,
		Parts:    g.runningParts,
		Segments: g.lastSegments,
		Serves:   g.Serves,
		IsCutOff: g.IsCutOff,
		Responds: g.Node.Responds,
		Outside:  g.Verifier.Outside,
		Network:  g.Verifier.Network,
		Sockets:  &g.Verifier.sockets,
		Changed: func(ctx context.Context, results []hostreport.PortTest) {
			g.SetUnreachable(slices.ContainsFunc(results, func(t hostreport.PortTest) bool { return t.Verdict == hostreport.Unreachable }))
			g.Verifier.Publish(ctx)
		},
	})
	return nil
}

// Sockets returns those on which this host listens. The caller must not modify the result.
func (v *Verifier) Sockets() []netstate.Listener { return v.sockets.All() }

func (g *GroupCheck) listPorts() []serviceport.Port {
	h := serviceport.Host{File: g.Verifier.File(), Group: g.Settings(), Sockets: g.Verifier.Sockets(), OfUnits: g.UnitPorts()}
	for _, other := range g.Verifier.Groups() {
		if other != g {
			h.OfOthers = append(h.OfOthers, other.UnitPorts()...)
		}
	}
	return h.List()
}

// Ports returns the TCP ports that are known to be the service's on this host, the main one first.
func (g *GroupCheck) Ports() []uint16 { return serviceport.Certain(g.listPorts()) }

// LastPorts is [GroupCheck.Ports] as the last holder has named them.
func (g *GroupCheck) LastPorts() (ports []uint16) {
	for _, t := range g.ports.Results() {
		if t.Port != lan.Echo && !t.IsGuess {
			ports = append(ports, t.Port)
		}
	}
	return ports
}

// DrillTarget returns what the members probe in a drill of this holder, as a URL; "" if no port is known.
func (g *GroupCheck) DrillTarget() string {
	cfg := g.Settings()
	if cfg.DrillProbe != "" || len(cfg.VIP.Addresses) == 0 {
		return cfg.DrillProbe
	}
	if list := g.listPorts(); len(serviceport.Certain(list)) > 0 {
		return "tcp://" + list[0].At.String()
	}
	// The kernel serves a port without any socket for IPVS, or for a container.
	for _, port := range serviceport.Named(cfg) {
		if !slices.ContainsFunc(g.Verifier.Sockets(), func(l netstate.Listener) bool { return !l.UDP && l.At.Port() == port }) {
			return "tcp://" + netip.AddrPortFrom(cfg.VIP.Addresses[0].Prefix.Addr(), port).String()
		}
	}
	return ""
}

// PeerAnswers is the ping of a pair, which shares its budget with the test; see [lanwatch.Outside.Answers].
func (g *GroupCheck) PeerAnswers(p lan.Ping) bool {
	s := g.Verifier.Cluster.Outline()
	peer := ""
	for _, m := range s.Hosts() {
		if m.ID != s.ID && m.Voter {
			peer = m.ID
		}
	}
	return g.Verifier.Outside.Answers(peer, p)
}

func (g *GroupCheck) service() lanwatch.Service {
	cfg := g.Settings()
	if cfg.Node.Witness { // it is often on another network, whose firewall says nothing about the clients
		return lanwatch.Service{}
	}
	return lanwatch.Service{VIPs: cfg.VIP.Addresses, Named: serviceport.Named(cfg)}
}

func (g *GroupCheck) runningParts(s cluster.Status) map[string]hostreport.Part {
	v := newView(s, g.Name, g.Verifier.Knowledge(s.ID))
	parts := make(map[string]hostreport.Part)
	for _, m := range v.running {
		parts[m.ID] = v.part(m.Member)
	}
	return parts
}
