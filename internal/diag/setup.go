package diag

import (
	"fmt"
	"net/netip"
	"strings"
)

// This file has the problems that can come up in a setup: `vipd init` or `vipd join` with --vip, which writes the
// configuration file, starts the daemon and forms the cluster in one command. Each has a code that programs can rely
// on, and a function that words its text and its hint. The meanings given here are listed in docs/codes.md. A code that
// is no longer raised stays, because it has been released.

// The codes of vipd init and vipd join with --vip.
var (
	CodeSetupBadFlag = declare("setup_bad_flag",
		"a flag has an invalid value")
	CodeSetupUnsupported = declare("setup_unsupported",
		"root or systemd is missing")
	CodeSetupVIPNotFloating = declare("setup_vip_not_floating",
		"the VIP is a host's own address")
	CodeSetupVIPInUse = declare("setup_vip_in_use",
		"another host answers for the VIP")
	CodeSetupBusy = declare("setup_busy",
		"another setup is running")
	CodeSetupVIPOffLink = declare("setup_vip_off_link",
		"no interface is in the VIP's subnet")
	CodeSetupInterfaceAmbiguous = declare("setup_interface_ambiguous",
		"several interfaces are in the VIP's subnet")
	CodeSetupAddressAmbiguous = declare("setup_address_ambiguous",
		"not exactly one address suits as the node IP")
	CodeSetupPortInUse = declare("setup_port_in_use",
		"the peer port is taken")
	CodeSetupUnitUnusable = declare("setup_unit_unusable",
		"a unit is missing or masked")
	CodeSetupFirewall = declare("setup_firewall",
		"the firewall blocks vipd's ports")
	CodeSetupFileEdited = declare("setup_file_edited",
		"the configuration file was edited")
	CodeSetupAlreadyMember = declare("setup_already_member",
		"the host is already a member")
	CodeSetupPeerUnreachable = declare("setup_peer_unreachable",
		"the member to join does not answer")
	CodeSetupStartFailed = declare("setup_start_failed",
		"vipd did not start")
	CodeSetupInterrupted = declare("setup_interrupted",
		"a signal ended the setup")
	CodeSetupIncomplete = declare("setup_incomplete",
		"a failed setup was not fully undone")
)

// setupProblem returns a diagnostic about a setup. subject is the flag, address, unit or file concerned, or "".
func setupProblem(code Code, subject, text, hint string) Diagnostic {
	return Diagnostic{Code: code, Severity: Warning, Subject: subject, Text: text, Hint: hint}
}

// SetupBadFlag says that a flag or argument cannot have this value.
func SetupBadFlag(flag, value, hint string) Diagnostic {
	return setupProblem(CodeSetupBadFlag, flag, fmt.Sprintf("%s cannot be %q", flag, value), hint)
}

// SetupUnsupported says that a setup lacks a precondition, such as root or systemd.
func SetupUnsupported(lacking, hint string) Diagnostic {
	return setupProblem(CodeSetupUnsupported, lacking, "--vip sets this host up, which needs "+lacking, hint)
}

// SetupVIPNotFloating says that the VIP is a host's own address.
func SetupVIPNotFloating(vip netip.Addr, owner string) Diagnostic {
	return setupProblem(CodeSetupVIPNotFloating, vip.String(), fmt.Sprintf("the VIP %s is an address of %s", vip, owner),
		"choose an address that no host has; to take it over from keepalived, use `vipd import` and `vipd cutover`")
}

// SetupVIPInUse says that another host answers for the VIP.
func SetupVIPInUse(vip netip.Addr, mac, link string) Diagnostic {
	return setupProblem(CodeSetupVIPInUse, vip.String(), fmt.Sprintf("the VIP %s is in use: %s answers for it on %s", vip, mac, link),
		"if that host is in a cluster, `vipd token create` there prints the command to join it; otherwise choose a free address")
}

// SetupVIPServed says that another machine accepts connections to a VIP behind a load balancer or a router.
func SetupVIPServed(at netip.AddrPort) Diagnostic {
	return setupProblem(CodeSetupVIPInUse, at.Addr().String(),
		fmt.Sprintf("the VIP %s is in use: another machine accepts connections to %s", at.Addr(), at),
		"if that host is in a cluster, `vipd token create` there prints the command to join it; "+
			"if it is the load balancer itself, or a server that this cluster replaces, add --force")
}

// SetupBusy says that another setup is running.
func SetupBusy() Diagnostic {
	return setupProblem(CodeSetupBusy, "", "another command is setting this host up", "wait until it has ended")
}

// SetupVIPOffLink says that no interface is in the VIP's subnet.
func SetupVIPOffLink(vip netip.Addr) Diagnostic {
	return setupProblem(CodeSetupVIPOffLink, vip.String(), fmt.Sprintf("the VIP %s is in none of this host's subnets", vip),
		"check the address; add --load-balancer if it belongs to a load balancer, or --interface NAME if it is routed to a link of this host")
}

// SetupInterfaceAmbiguous says that several interfaces are in the VIP's subnet.
func SetupInterfaceAmbiguous(vip netip.Addr, links []string) Diagnostic {
	return setupProblem(CodeSetupInterfaceAmbiguous, vip.String(),
		fmt.Sprintf("the subnet of the VIP %s is on several interfaces: %s", vip, strings.Join(links, ", ")),
		"choose one, as in --interface "+links[0])
}

// SetupAddressAmbiguous says that not exactly one address suits as the node address. candidates has the ones that do,
// and is empty if there is none.
func SetupAddressAmbiguous(candidates []netip.Addr) Diagnostic {
	if len(candidates) == 0 {
		return setupProblem(CodeSetupAddressAmbiguous, "", "this host has no suitable address of its own, or no such interface",
			"see `ip -brief address`; correct --interface, or name the IP at which the other hosts reach this one with --address IP")
	}
	var names []string
	for _, ip := range candidates {
		names = append(names, ip.String())
	}
	return setupProblem(CodeSetupAddressAmbiguous, "", "the other hosts could reach this one at several addresses: "+strings.Join(names, ", "),
		"choose one, as in --address "+names[0])
}

// SetupPortInUse says that another program listens on the peer port.
func SetupPortInUse(address netip.AddrPort) Diagnostic {
	return setupProblem(CodeSetupPortInUse, address.String(), fmt.Sprintf("another program or instance listens on %s", address),
		fmt.Sprintf("choose another port, as in --address :%d", address.Port()+1))
}

// SetupUnitUnusable says that systemd cannot run a unit. state is its LoadState, or other words that fit.
func SetupUnitUnusable(unit, state string) Diagnostic {
	switch state {
	case "not-found":
		return setupProblem(CodeSetupUnitUnusable, unit, "this host has no unit "+unit, "install its package first; `systemctl list-unit-files` shows the names")
	case "masked":
		return setupProblem(CodeSetupUnitUnusable, unit, unit+" is masked", "run `systemctl unmask "+word(unit)+"`")
	}
	return setupProblem(CodeSetupUnitUnusable, unit, "systemd cannot run "+unit+": "+state, "see `systemctl status "+word(unit)+"`")
}

// SetupFirewall says that an active firewall has no rule for some of vipd's ports.
func SetupFirewall(firewall string, ports []string, command string) Diagnostic {
	return setupProblem(CodeSetupFirewall, firewall, firewall+" is active, and has no rule that opens "+strings.Join(ports, ", "),
		"run `"+command+"` on each host, and open the service's ports too")
}

// SetupFileEdited says that a setup would overwrite an operator's file.
func SetupFileEdited(file, unit string) Diagnostic {
	return setupProblem(CodeSetupFileEdited, file, file+" has been edited, and is not overwritten",
		"to use it, run `systemctl enable --now "+unit+"` and repeat the command without --vip and its related flags; to replace it, rename it to "+file+".old")
}

// SetupAlreadyMember says that a setup would change a member's configuration.
func SetupAlreadyMember(cluster, file string) Diagnostic {
	return setupProblem(CodeSetupAlreadyMember, cluster, "this host is already in cluster "+cluster+", with a configuration that these flags do not describe",
		"to change it, edit "+file+" and run `vipd reload`; `vipd token create` prints the command for another host")
}

// SetupPeerUnreachable says that the member to join does not answer.
func SetupPeerUnreachable(peer, why string) Diagnostic {
	return setupProblem(CodeSetupPeerUnreachable, peer, "cannot reach "+peer+": "+why,
		"check the address, that vipd runs there, and that its firewall opens the port")
}

// SetupStartFailed says that vipd did not start with the generated configuration.
func SetupStartFailed(unit string) Diagnostic {
	return setupProblem(CodeSetupStartFailed, unit, unit+" did not start", "`journalctl --unit "+unit+"` says why")
}

// SetupInterrupted says that a signal ended a setup.
func SetupInterrupted() Diagnostic { return setupProblem(CodeSetupInterrupted, "", "interrupted", "") }

// SetupIncomplete says that a failed setup could not be undone. cause is why the setup has failed, and undoing why its
// rollback has.
func SetupIncomplete(cause error, causeHint string, undoing error) Diagnostic {
	return setupProblem(CodeSetupIncomplete, "", fmt.Sprintf("%v; the setup was not fully undone: %v", cause, undoing),
		strings.TrimPrefix(causeHint+"; repeat the command to complete the setup", "; "))
}
