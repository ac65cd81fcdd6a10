package diag

import (
	"fmt"
	"time"
)

// The codes about this host's gate, VIPs, hooks and certificate.
var (
	CodeHostFault = declare("host_fault",
		"this host is in FAULT",
		hidesSubject(CodeMemberUnhealthy))
	CodeGateNotArmed = declare("gate_not_armed",
		"a capability or [kernel feature](install.md#supported-systems) is missing, or something detached the gate",
		hidesSubject(CodeHostFault, CodeMemberUnhealthy))
	CodeVIPsNotBound = declare("vips_not_bound",
		"this host is MASTER without its VIPs")
	CodeVIPsNotRemoved = declare("vips_not_removed",
		"VIPs are left on this standby, behind the closed gate")
	CodeInterference = declare("interference",
		"another program keeps changing the VIPs, and vipd reverts that")
	CodeRouteFailed = declare("route_failed",
		"an optional route or rule cannot be added")
	CodeRoutesNotRemoved = declare("routes_not_removed",
		"routes or rules are left on this standby")
	CodeRelayFailing = declare("relay_failing",
		"this host cannot relay packets to the holder")
	CodeLargePacketsLost = declare("large_packets_lost",
		"an MTU mismatch: vipd copes, but your service may not")
	CodeHookSlow = declare("hook_slow",
		"the notify script has been running for more than a second")
	CodeHookFailed = declare("hook_failed",
		"the last run of the notify script failed")
	CodeCertificateExpiring = declare("certificate_expiring",
		"this host's certificate was not renewed")
	CodeCertificateExpired = declare("certificate_expired",
		"this host's certificate has expired, or its clock is wrong")
	CodeRestartPending = declare("restart_pending",
		"the installed vipd is not the one that runs")
)

// HostFault says why this host, self, is in FAULT.
func HostFault(self, why string) Diagnostic {
	return caused(CodeHostFault, self, "this host is in FAULT", why)
}

// GateNotArmed says why this host, self, has no working gate.
func GateNotArmed(self, why string) Diagnostic {
	return caused(CodeGateNotArmed, self, "the gate is not armed, so this host cannot become the leader", why)
}

// VIPsNotBound says that this host is MASTER without its VIPs.
func VIPsNotBound() Diagnostic {
	return Diagnostic{CodeVIPsNotBound, Critical, "", "this host holds the lease but the VIPs are not bound", ""}
}

// VIPsLeft says that the VIPs are bound on a host that does not hold.
func VIPsLeft() Diagnostic {
	return Diagnostic{CodeVIPsNotRemoved, Warning, "", "the VIPs are bound though this host does not hold them (the gate blocks their traffic)", ""}
}

// VIPsNotRemoved is [VIPsLeft] with the error of the attempt to remove them.
func VIPsNotRemoved(why string) Diagnostic {
	return caused(CodeVIPsNotRemoved, "", "the VIPs can't be removed from this host (the gate blocks their traffic)", why)
}

// Interference says how often another program has changed the VIPs, and what it did last.
func Interference(times int, last string) Diagnostic {
	return Diagnostic{
		CodeInterference, Warning, "", fmt.Sprintf("SOMETHING ELSE ON THIS HOST CHANGES THE VIPS, %d times by now; last it %s", times, last),
		"keepalived, the network configuration, or a script? `ip monitor address` shows when",
	}
}

// RouteFailed says that an optional route or rule cannot be added. failure begins with a verb.
func RouteFailed(route, failure, hint string) Diagnostic {
	return Diagnostic{CodeRouteFailed, Warning, route, "cannot " + failure, hint}
}

// RoutesNotRemoved says why routes or rules are left on a standby.
func RoutesNotRemoved(why, hint string) Diagnostic {
	return Diagnostic{CodeRoutesNotRemoved, Warning, "", "routes or rules are left on this host although it does not hold: " + why, hint}
}

// RelayBroken says why this host's relay does not work.
func RelayBroken(why, hint string) Diagnostic {
	return Diagnostic{CodeRelayFailing, Warning, "", "this host can't relay packets to the holder: " + why, hint}
}

// RelayBlocked says that the relay's packets do not get through.
func RelayBlocked(holder string, port uint16) Diagnostic {
	return Diagnostic{
		CodeRelayFailing, Warning, "", "what arrives here for the VIPs is lost, since no packets get from " + holder + " to this host and back",
		fmt.Sprintf("let UDP port %d through between the hosts, and packets of full size", port),
	}
}

// LargePacketsLost says which packets are lost, as in "of 9000 bytes to vm2".
func LargePacketsLost(packets string) Diagnostic {
	return Diagnostic{
		CodeLargePacketsLost, Warning, "", "packets " + packets + " are lost, and small ones are not",
		"set the same MTU on all hosts' interfaces and the switches between them (`ip link` shows it); until then connections of the service may hang",
	}
}

// HookSlow says since when the notify script has been running for a state. holds says that this host has the lease.
func HookSlow(state string, since time.Time, holds bool) Diagnostic {
	text := "the notify script (" + state + ") has been running since " + since.Format(time.DateTime)
	if state == "MASTER" {
		text += ", so the service may not be up yet"
	} else if holds {
		text += "; the switchover waits for it"
	}
	return Diagnostic{CodeHookSlow, Warning, state, text, ""}
}

// HookDetached says that a notify script, which vipd no longer waits for, has been running with a state since a time.
// isOutdated says that the host has left that state.
func HookDetached(state string, since time.Time, isOutdated bool) Diagnostic {
	d := HookSlow(state, since, false)
	d.Hint = "vipd never ends it (hooks.detach); a script that is meant to go on should do so in the background, with &"
	if isOutdated {
		d.Text = "the notify script (" + state + ") has been running since " + since.Format(time.DateTime) + ", and this host has left that state"
		d.Hint = "vipd never ends it (hooks.detach), and runs the script of the present state again after it: end it if the service must not run here meanwhile"
	}
	return d
}

// HookKilled says that the notify script for MASTER was killed, and that hooks.ignore_failure has kept the VIPs here.
func HookKilled(why string) Diagnostic {
	d := HookFailed("MASTER", why)
	d.Hint = "the service may be half started, so check it; then raise hooks.timeout, or replace it with `detach: true`. This warning ends when the VIP moves"
	return d
}

// HookFailed says how the last run of the notify script, for a state, failed.
func HookFailed(state, why string) Diagnostic {
	d := caused(CodeHookFailed, state, "the last run of the notify script ("+state+") failed", why)
	if d.Hint == "" && state != "MASTER" {
		d.Hint = "fix the cause; then `vipd resume` on this host runs it again"
	}
	return d
}

// CertificateExpiring says that this host's certificate should have been renewed by now.
func CertificateExpiring(at time.Time) Diagnostic {
	return Diagnostic{
		CodeCertificateExpiring, Warning, "",
		"the certificate of this host expires on " + at.Format(time.DateOnly) + " and was not renewed",
		"`journalctl -u vipd` says why",
	}
}

// CertificateExpired says that this host's certificate has expired.
func CertificateExpired() Diagnostic {
	return Diagnostic{
		CodeCertificateExpired, Warning, "", "the certificate of this host has expired according to its clock, and is being replaced",
		"is the clock right (`timedatectl`)? if this stays, `journalctl -u vipd` says why",
	}
}

// RestartPending says that the program was replaced while it ran.
func RestartPending() Diagnostic {
	return Diagnostic{
		CodeRestartPending, Warning, "", "another version of vipd was installed than the one that runs",
		"`vipd restart`, on one host after the other",
	}
}
