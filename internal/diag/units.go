package diag

import (
	"cmp"
	"net/netip"
	"strings"
)

// The codes for the units of services. Their subject is the unit.
var (
	UnitUnusable = declare("unit_unusable",
		"systemd cannot run a unit of `services`")
	UnitStartFailed = declare("unit_start_failed",
		"a unit did not start")
	UnitStopFailed = declare("unit_stop_failed",
		"a unit did not stop, and still runs")
	UnitBusy = declare("unit_busy",
		"a unit has been starting, restarting or stopping for more than a second")
	UnitOnStandby = declare("unit_on_standby",
		"a unit was started on a standby within the last minute")
	UnitEnabled = declare("unit_enabled",
		"a unit starts at boot")
	UnitStopUnawaited = declare("unit_stop_unawaited",
		"a unit's stop leaves other units or processes running")
	UnitBeforeVipd = declare("unit_before_vipd",
		"vipd is ordered after a unit that a hook stops")
	UnitUnsuitable = declare("unit_unsuitable",
		"a unit ends by itself, refuses commands or is listed under two names")
	UnitAlias = declare("unit_alias",
		"a unit is listed by an alias")
	UnitEmptied = declare("unit_without_processes",
		"a unit is active, and its processes have ended")
	UnitNotOnVIP = declare("unit_not_on_vip",
		"the units listen only on other addresses than the VIPs")
)

// Unserving lists the codes with which a holder says that its units run and serve no client.
func Unserving() []Code { return []Code{UnitNotOnVIP, UnitEmptied, UnitFrozenAgain} }

// Unusable says that vipd cannot run a unit; why completes a sentence about it.
func Unusable(unit, why, hint string) Diagnostic {
	return Diagnostic{UnitUnusable, Warning, unit, unit + " " + why, hint}
}

// StartFailed says that a unit did not start. The hint may be empty.
func StartFailed(unit, why, hint string) Diagnostic {
	return Diagnostic{UnitStartFailed, Critical, unit, unit + " did not start: " + why, cmp.Or(hint, journal(unit))}
}

// StopFailed says that a unit may still run on a host that does not hold. The hint may be empty.
func StopFailed(unit, why, hint string) Diagnostic {
	return Diagnostic{UnitStopFailed, Critical, unit, unit + " did not stop: " + why, cmp.Or(hint, journal(unit))}
}

// Busy says that a unit has been starting, restarting or stopping for some time.
func Busy(unit, doing string) Diagnostic {
	return Diagnostic{UnitBusy, Warning, unit, unit + " is " + doing, ""}
}

// OnStandby says that vipd has found a unit running on a standby.
func OnStandby(unit string) Diagnostic {
	return Diagnostic{
		UnitOnStandby, Warning, unit, unit + " was started on a standby, and vipd stops it",
		"it runs on the holder only; `vipd check` says whether the boot or a socket starts it",
	}
}

// Unsuitable says that systemd can run a unit, and vipd cannot manage it.
func Unsuitable(unit, why, hint string) Diagnostic {
	return Diagnostic{UnitUnsuitable, Warning, unit, unit + " " + why, hint}
}

// Alias says that a unit is listed by another name than its own.
func Alias(unit, id string) Diagnostic {
	return Diagnostic{
		UnitAlias, Warning, unit, unit + " is another name for " + id + ", and goes away when that is disabled",
		"write " + id + " in services on all hosts, and run `vipd reload`",
	}
}

// Enabled says that the boot starts a unit, through the unit by. A trigger would go on starting it until it is stopped.
func Enabled(unit, by string, trigger bool) Diagnostic {
	d := Diagnostic{UnitEnabled, Warning, unit, unit + " is enabled at boot", "`systemctl disable " + word(by) + "`"}
	switch {
	case by == unit:
	case trigger:
		d.Hint = "`systemctl disable --now " + word(by) + "`; if " + unit + " needs it, list it before that in services"
	default:
		d.Hint += "; if it should follow the VIP too, list it in services"
	}
	if by != unit {
		d.Text += " through " + by
	}
	if strings.HasSuffix(by, ".mount") {
		d.Hint = "add noauto to its line in /etc/fstab, or " + d.Hint
	}
	d.Text += ", so it runs on a standby until vipd stops it"
	return d
}

// LeavesProcesses says that the stop of a unit does not end all its processes.
func LeavesProcesses(unit string) Diagnostic {
	return Diagnostic{
		UnitStopUnawaited, Warning, unit, "the stop of " + unit + " does not end all its processes, and one that remains keeps the next holder from starting it",
		"set KillMode=mixed with `systemctl edit " + word(unit) + "`",
	}
}

// StopUnawaited says that the stop of a unit ends before that of its parts.
func StopUnawaited(unit string, parts []string) Diagnostic {
	what := strings.Join(parts, ", ")
	return Diagnostic{
		UnitStopUnawaited, Warning, unit, "the stop of " + unit + " does not wait for " + what + ", which can run on two hosts in a switchover",
		"list " + what + " in services too",
	}
}

// NotStoppedWith says that a target starts units that it does not stop.
func NotStoppedWith(target string, units []string) Diagnostic {
	what := strings.Join(units, ", ")
	return Diagnostic{
		UnitStopUnawaited, Warning, target, target + " starts " + what + " and does not stop it, so that runs on after a switchover",
		"list " + what + " in services too, or give it PartOf=" + target,
	}
}

// Emptied says that the daemon of an active unit has ended.
func Emptied(unit string) Diagnostic {
	return Diagnostic{
		UnitEmptied, Critical, unit, "the processes of " + unit + " have ended, and it stays active",
		"`systemctl restart " + word(unit) + "` starts them again; for a failover in this case, give it Type=forking and RemainAfterExit=no",
	}
}

// NotOnVIP says that the units listen only at other addresses than the VIPs. unit is the last of them.
func NotOnVIP(unit string, vip netip.Addr, at []string) Diagnostic {
	return Diagnostic{
		UnitNotOnVIP, Critical, unit, "clients cannot connect to " + vip.String() + ": the service listens only on " + firstOf(at),
		"make it listen on all addresses, on every host; if something else answers on the VIP, set drill.probe to that port",
	}
}

// BeforeVipd says that vipd's own unit is ordered after one that its hooks probably stop.
func BeforeVipd(unit, own string) Diagnostic {
	return Diagnostic{
		UnitBeforeVipd, Warning, unit, own + " is ordered after " + unit + ", so a hook that stops that unit hangs while vipd stops",
		"remove the After=, or list " + unit + " in services",
	}
}

func journal(unit string) string { return "`journalctl -u " + word(unit) + " -e` shows its log" }
