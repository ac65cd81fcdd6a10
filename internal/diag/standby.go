package diag

import (
	"cmp"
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
	CodeAdminUnusable = declare("admin_unusable",
		"`admin.listen` or its TLS files cannot be used")
	CodeHolderUnprobed = declare("holder_unprobed",
		"a load balancer probes a standby, and has not probed the holder for two minutes")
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
		Hint: "list it in services, or let it bind the VIP on all hosts: " + AllowNonlocalBind(vip),
	}
}

// ServiceBootsWithoutVIP is [ServiceNeedsVIP] for a unit that has not failed, or that a failover may start. It has no code.
func ServiceBootsWithoutVIP(unit string, vip netip.Addr, where string) Diagnostic {
	return Diagnostic{
		Text: fmt.Sprintf("%s starts at boot and listens on %s (%s), which only the holder has", unit, vip, where),
		Hint: "`systemctl disable " + word(unit) + "`, and let vipd start it with `services` or a notify script; " +
			"if it is to run on all hosts: " + AllowNonlocalBind(vip),
	}
}

// AllowNonlocalBind returns the remedy that lets programs bind a VIP that their host lacks.
func AllowNonlocalBind(vip netip.Addr) string {
	family := "ipv4"
	if vip.Is6() {
		family = "ipv6"
	}
	return "`sysctl -w net." + family + ".ip_nonlocal_bind=1`, and the same in a file in /etc/sysctl.d"
}

// ClientsOnLoopback says that a host takes the network of a VIP for itself, because of an address on a loopback
// interface.
func ClientsOnLoopback(host string, address netip.Prefix, link string, vip netip.Addr) Diagnostic {
	return Diagnostic{
		Code: CodeClientsOnLoopback, Severity: Warning, Subject: host,
		Text: fmt.Sprintf("%s has %s on %s, so its answers would not reach the clients in the network of %s",
			host, address, link, vip),
		Hint: NetworkOnLoopback(address, link).Hint,
	}
}

// NetworkOnLoopback is [ClientsOnLoopback] for a network that is not known to have clients. It has no code.
func NetworkOnLoopback(address netip.Prefix, link string) Diagnostic {
	single := netip.PrefixFrom(address.Addr(), address.Addr().BitLen())
	return Diagnostic{
		Text: fmt.Sprintf("%s is on %s with its whole network, so this host takes all of %s for itself", address, link, address.Masked()),
		Hint: fmt.Sprintf("`ip address del %s dev %s` on that host; if it needs the address, and that does not float: `ip address add %s dev %[2]s`",
			address, word(link), single),
	}
}

// AdminUnusable says why the admin endpoint of a host does not work. The hint may be empty.
func AdminUnusable(host, why, hint string) Diagnostic {
	return Diagnostic{
		Code: CodeAdminUnusable, Severity: Warning, Subject: host, Text: "monitoring cannot reach " + host + ": " + why,
		Hint: cmp.Or(hint, "set admin.listen there to an address of that host: `ip -brief address` shows them"),
	}
}

// HolderUnprobed says that a load balancer probes a standby, and not the holder.
func HolderUnprobed(holder, standby string) Diagnostic {
	return Diagnostic{
		Code: CodeHolderUnprobed, Severity: Warning, Subject: holder,
		Text: fmt.Sprintf("a load balancer probes %s, but not the holder %s, so it sends no clients there", standby, holder),
		Hint: "add " + holder + " to the load balancer's backends, and let the probe through its firewall; or `vipd transfer " + word(standby) + "`",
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
