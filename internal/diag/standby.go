package diag

import (
	"fmt"
	"net/netip"
)

// The codes for what a host shows about its own next failover. All hosts report them, and they move no VIP. Their
// subject is that host.
var (
	CodeUnitCannotStart = declare("unit_cannot_start",
		"on a standby, another program has a unit's port, or a required unit, mount or file is missing")
	CodeDaemonDisabled = declare("daemon_disabled",
		"a member would not start vipd at its next boot")
	CodeServiceNeedsVIP = declare("service_needs_vip",
		"a service that listens on a VIP has failed on a standby, and nothing starts it in a failover")
	CodeClientsOnLoopback = declare("clients_on_loopback",
		"a member has the network of a VIP on `lo`, so its answers would reach no client there")
	CodeMemberIsRealServer = declare("member_is_real_server",
		"IPVS on a member forwards a VIP to another member without NAT")
)

func cannotStart(host, unit, why, hint string) Diagnostic {
	text := fmt.Sprintf("%s cannot start on %s: %s", unit, host, why)
	return Diagnostic{Code: CodeUnitCannotStart, Severity: Warning, Subject: host, Text: text, Hint: hint}
}

// needer names the unit that needs something, in a sentence about unit.
func needer(unit, by string) string {
	if by == unit {
		return "it"
	}
	return "its dependency " + by
}

// RequirementMissing says that unit, or its dependency by, requires another unit, about which problem completes a
// sentence.
func RequirementMissing(host, unit, by, required, problem string) Diagnostic {
	why := fmt.Sprintf("%s requires %s, which %s", needer(unit, by), required, problem)
	return cannotStart(host, unit, why, "see `systemctl status "+word(required)+"` there")
}

// FileMissing says that unit, or its dependency by, needs a file, about which problem completes a sentence.
func FileMissing(host, unit, by, file, problem string) Diagnostic {
	why := fmt.Sprintf("%s needs %s, which %s", needer(unit, by), file, problem)
	return cannotStart(host, unit, why, "provide it there, or correct the unit: `systemctl cat "+word(by)+"`")
}

// PortTaken says that another program listens at an address that collides with one of unit.
func PortTaken(host, unit string, at netip.AddrPort) Diagnostic {
	hint := fmt.Sprintf("`ss -ltnp sport = :%d` there names the program", at.Port())
	return cannotStart(host, unit, "another program listens on "+at.String(), hint)
}

// DaemonDisabled says that the boot of a host does not start unit, which is vipd's own.
func DaemonDisabled(host, unit string) Diagnostic {
	return Diagnostic{
		Code: CodeDaemonDisabled, Severity: Warning, Subject: host,
		Text: fmt.Sprintf("%s is disabled on %s, so that host would be missing after its next boot", unit, host),
		Hint: "`systemctl enable " + word(unit) + "` there",
	}
}

// ServiceNeedsVIP says that a unit has failed whose configuration, at where, names an address that only the holder has.
func ServiceNeedsVIP(host, unit string, vip netip.Addr, where string) Diagnostic {
	return Diagnostic{
		Code: CodeServiceNeedsVIP, Severity: Warning, Subject: host,
		Text: fmt.Sprintf("%s has failed on %s and listens on %s (%s), and nothing would start it in a failover",
			unit, host, vip, where),
		Hint: "list it in services, or let it bind the VIP on all hosts; `vipd doctor` there prints the command",
	}
}

// ClientsOnLoopback says that a host takes the network of a VIP for itself, because of an address on a loopback
// interface.
func ClientsOnLoopback(host string, address netip.Prefix, link string, vip netip.Addr) Diagnostic {
	return Diagnostic{
		Code: CodeClientsOnLoopback, Severity: Warning, Subject: host,
		Text: fmt.Sprintf("%s has %s on %s, so its answers would not reach the clients in the network of %s",
			host, address, link, vip),
		Hint: "remove that address, or give it a host prefix; `vipd doctor` there prints the command",
	}
}

// MemberIsRealServer says that IPVS on host would send connections to a member whose gate drops them.
func MemberIsRealServer(host string, vip netip.Addr, member string) Diagnostic {
	return Diagnostic{
		Code: CodeMemberIsRealServer, Severity: Warning, Subject: host,
		Text: fmt.Sprintf("IPVS on %s forwards connections for %s to the member %s without NAT, where a standby drops them",
			host, vip, member),
		Hint: "run the real servers on hosts that are not members, or use NAT for them (`ipvsadm -m`, lb_kind NAT)",
	}
}
