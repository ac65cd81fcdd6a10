package readiness

import (
	"net/netip"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/vip/lan"
)

// This file turns all hosts' results for the service's ports into diagnostics. What all hosts have in common is taken to
// be intended, such as a firewall that admits only clients.

// testedPort is a port that the holder has named, with the holder's verdict.
type testedPort struct {
	hostreport.PortTest
	tests hostreport.PortTests
}

// testedPorts returns the main port first.
func (v view) testedPorts() (all []testedPort) {
	for _, told := range v.part(v.Leader).PortResults() {
		if told.Holder != v.Leader.ID { // the report is from before the tenure
			told.Verdict = ""
		}
		p := testedPort{told, make(hostreport.PortTests)}
		for _, m := range v.running {
			if t := hostreport.ResultAt(v.part(m.Member).PortResults(), told.Port); t.Port == told.Port {
				p.tests[m.ID] = t
			}
		}
		all = append(all, p)
	}
	return all
}

// blockedPorts reports each port of a host to which no host gets through, while all get through to another's.
func (v view) blockedPorts(m cluster.MemberStatus) (found []diag.Diagnostic) {
	for _, p := range v.testedPorts() {
		isOpen := func(other cluster.Member) bool { return p.tests.AtHost(other.ID, p.Port) == hostreport.PortOpen }
		_, open, differs := v.model(m, isOpen)
		isClosed := p.Port != lan.Echo && !p.IsGuess && p.tests.AtHost(m.ID, p.Port) == hostreport.PortClosed
		isExplained := p.Verdict == hostreport.ClientsConnect || p.Verdict == hostreport.ServerFull
		serves := m.ID == v.Leader.ID && (isExplained || p.tests.AnswersAtVIP(m.ID, p.Port))
		if differs && isClosed && !serves {
			found = append(found, diag.ServicePortBlocked(m.Name, open, p.Port))
		}
	}
	return found
}

// unreachablePorts returns a diagnostic for each standby that does not get through, if the holder agrees that clients
// do not either.
func (v view) unreachablePorts() (found []diag.Diagnostic) {
	for _, p := range v.testedPorts() {
		for _, m := range v.Members {
			t := p.tests[m.ID]
			atHolder := t.Hosts[v.Leader.ID]
			fails := t.AtVIP == hostreport.PortClosed || atHolder == hostreport.PortClosed || atHolder == hostreport.PortPrivate
			if fails && p.Verdict == hostreport.Unreachable {
				found = append(found, diag.PortUnreachable(v.Leader.Name, m.Name, netip.AddrPortFrom(p.VIP, p.Port)))
			}
		}
	}
	return found
}

// untestedPort returns [Verdict.UntestedPort]. Firewalls often close a server's other ports on purpose.
func (v view) untestedPort() uint16 {
	for i, p := range v.testedPorts() {
		if (i == 0 || netstate.IsWebPort(p.Port)) && !p.IsGuess && p.isUntested() {
			return p.Port
		}
	}
	return 0
}

// isUntested reports whether firewalls keep the hosts from testing the port. A closed port that raises a warning is not
// untested.
func (p testedPort) isUntested() bool {
	if p.Verdict == hostreport.ClientsConnect {
		return true
	}
	isClosed := false
	for _, t := range p.tests {
		for _, state := range t.Hosts {
			if state == hostreport.PortOpen {
				return false
			}
			isClosed = true
		}
	}
	return isClosed && p.Verdict != hostreport.Unreachable
}

// lacksPort reports whether the holder serves, and knows no port of the service.
func (v view) lacksPort() bool {
	ports := v.testedPorts()
	return len(ports) > 0 && ports[0].Holder == v.Leader.ID && ports[0].VIP.IsValid() && ports[0].Port == lan.Echo
}
