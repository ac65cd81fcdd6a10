package diag

import (
	"fmt"
	"net/netip"
)

// PortUnreachable says that a standby gets no answer at a VIP, and that the holder sees no client served either. The
// port 0 stands for ping.
func PortUnreachable(holder, standby string, at netip.AddrPort) Diagnostic {
	failure := fmt.Sprintf("port %d of %s accepts no connection, nor has %s seen a client connect",
		at.Port(), at.Addr(), holder)
	if at.Port() == 0 {
		failure = fmt.Sprintf("%s no longer answers ping, nor has %s seen it answer a client", at.Addr(), holder)
	}
	return VIPUnreachable(holder, standby, failure, "check the service and the firewall on "+holder).CriticalIf(true)
}

// StandbyMissesVIP says that the end-to-end check fails on one standby, and passes on another.
func StandbyMissesVIP(standby, other, failure string) Diagnostic {
	return Diagnostic{
		Code: CodeVIPUnreachable, Severity: Warning, Subject: standby,
		Text: fmt.Sprintf("the standby %s does not reach the VIP, although %s does: %s", standby, other, failure),
		Hint: "run `vipd doctor` on " + standby + ", and check its switch port and VLAN",
	}
}

// MemberIsolated says that a standby reaches neither a VIP nor the gateway on that network.
func MemberIsolated(standby, failure string) Diagnostic {
	return Diagnostic{
		Code: CodeMemberOffSegment, Severity: Warning, Subject: standby,
		Text: fmt.Sprintf("the standby %s is cut off from the clients' network: %s, and neither does the gateway",
			standby, failure),
		Hint: "check its switch port and VLAN",
	}
}

// CodeProbeWithoutRequest is the code about the probes of load balancers.
var CodeProbeWithoutRequest = declare("probe_without_request",
	"a load balancer uses a TCP probe, which succeeds on every host")

// ProbeWithoutRequest says that a load balancer cannot tell the holder from a standby.
func ProbeWithoutRequest(sender string) Diagnostic {
	return Diagnostic{
		CodeProbeWithoutRequest, Warning, "",
		sender + " keeps connecting to probe.listen without a request: a TCP probe succeeds on every host, " +
			"so clients are also sent to hosts that cannot serve them",
		"change the protocol of the load balancer's health probe to HTTP",
	}
}
