package readiness

import (
	"context"
	"net/netip"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip/lan"
)

// This file runs a group's test of the service's port, and turns the results of all hosts into diagnostics. What all
// hosts have in common is taken to be intended, such as a firewall that admits only clients.

// watchServicePort runs this host's part of the test.
func (g *GroupCheck) watchServicePort(ctx context.Context) error {
	g.port.Run(ctx, lanwatch.PortConfig{
		Service:  g.service,
		Status:   g.Node.Outline,
		Parts:    g.runningParts,
		Segments: g.lastSegments,
		Serves:   g.Serves,
		IsCutOff: g.IsCutOff,
		Responds: g.Node.Responds,
		Outside:  g.Verifier.Outside,
		Network:  g.Verifier.Network,
		Sockets:  &g.Verifier.sockets,
		Changed: func(ctx context.Context, test hostreport.PortTest) {
			g.SetUnreachable(test.Verdict == hostreport.Unreachable)
			g.Verifier.Publish(ctx)
		},
	})
	return nil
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
	return lanwatch.Service{VIPs: cfg.VIP.Addresses, Probe: hostreport.Target(cfg.ExplicitDrillProbe()), Ports: g.Ports()}
}

func (g *GroupCheck) runningParts(s cluster.Status) map[string]hostreport.Part {
	v := newView(s, g.Name, g.Verifier.Knowledge(s.ID))
	parts := make(map[string]hostreport.Part)
	for _, m := range v.running {
		parts[m.ID] = v.part(m.Member)
	}
	return parts
}

// TestedPort returns the TCP port that the last holder has named, or 0.
func (g *GroupCheck) TestedPort() uint16 {
	if test := g.port.Result(); test != nil && test.Port != lan.Echo {
		return test.Port
	}
	return 0
}

// reportPort adds this host's results to its report.
func (g *GroupCheck) reportPort(p *hostreport.Part) {
	p.PortTest = g.port.Result()
	if p.PortTest != nil && g.Settings().ExplicitDrillProbe() != "" {
		p.Port = p.PortTest.Port
	}
}

func (v view) portTests() hostreport.PortTests {
	tests := make(hostreport.PortTests)
	for _, m := range v.running {
		tests[m.ID] = v.part(m.Member).PortResults()
	}
	return tests
}

// portVerdict returns the holder's verdict, unless the holder's report is from before its tenure.
func (v view) portVerdict() hostreport.PortVerdict {
	if told := v.part(v.Leader).PortResults(); told.Holder == v.Leader.ID {
		return told.Verdict
	}
	return ""
}

// blockedPort reports a host to whose service port no host gets through, while all get through to another's.
func (v view) blockedPort(m cluster.MemberStatus) []diag.Diagnostic {
	tests := v.portTests()
	port := tests[v.Leader.ID].Port
	isOpen := func(other cluster.Member) bool { return tests.AtHost(other.ID, port) == hostreport.PortOpen }
	_, open, found := v.model(m, isOpen)
	if port == 0 || !found || tests.AtHost(m.ID, port) != hostreport.PortClosed {
		return nil
	}
	isExplained := v.portVerdict() == hostreport.ClientsConnect || v.portVerdict() == hostreport.ServerFull
	if m.ID == v.Leader.ID && (isExplained || tests.AnswersAtVIP(m.ID, port)) {
		return nil
	}
	return []diag.Diagnostic{diag.ServicePortBlocked(m.Name, open, port)}
}

// unreachablePort returns a diagnostic for each standby that does not get through, if the holder agrees that clients
// do not either.
func (v view) unreachablePort() (found []diag.Diagnostic) {
	if v.portVerdict() != hostreport.Unreachable {
		return nil
	}
	tests := v.portTests()
	told := tests[v.Leader.ID]
	for _, m := range v.Members {
		if t := tests[m.ID]; t.AtVIP == hostreport.PortClosed || t.Hosts[v.Leader.ID] == hostreport.PortClosed {
			found = append(found, diag.PortUnreachable(v.Leader.Name, m.Name, netip.AddrPortFrom(told.VIP, told.Port)))
		}
	}
	return found
}

// untestedPort returns [Verdict.UntestedPort]. A closed port that raises a warning is not untested.
func (v view) untestedPort() uint16 {
	tests := v.portTests()
	port := tests[v.Leader.ID].Port
	if v.portVerdict() == hostreport.ClientsConnect {
		return port
	}
	isClosed := false
	for _, t := range tests {
		for _, state := range t.Hosts {
			if t.Port == port && state == hostreport.PortOpen {
				return 0
			}
			isClosed = isClosed || t.Port == port
		}
	}
	if !isClosed || v.portVerdict() == hostreport.Unreachable {
		return 0
	}
	return port
}
