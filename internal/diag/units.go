package diag

import (
	"cmp"
	"strings"
)

// The codes for the units of services. Their subject is the unit.
const (
	UnitUnusable      Code = "unit_unusable"
	UnitStartFailed   Code = "unit_start_failed"
	UnitStopFailed    Code = "unit_stop_failed"
	UnitBusy          Code = "unit_busy"
	UnitOnStandby     Code = "unit_on_standby"
	UnitEnabled       Code = "unit_enabled"
	UnitStopUnawaited Code = "unit_stop_unawaited"
	UnitBeforeVipd    Code = "unit_before_vipd"
)

var _ = declare(
	Entry{Code: UnitUnusable, Meaning: "systemd cannot run a unit of `services`"},
	Entry{Code: UnitStartFailed, Meaning: "a unit did not start"},
	Entry{Code: UnitStopFailed, Meaning: "a unit did not stop, and still runs"},
	Entry{Code: UnitBusy, Meaning: "a unit has been starting, restarting or stopping for more than a second"},
	Entry{Code: UnitOnStandby, Meaning: "a unit was started on this standby within the last minute"},
	Entry{Code: UnitEnabled, Meaning: "a unit starts at boot"},
	Entry{Code: UnitStopUnawaited, Meaning: "a unit's stop does not wait for its parts or processes"},
	Entry{Code: UnitBeforeVipd, Meaning: "vipd is ordered after a unit that a hook stops"},
)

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
		UnitOnStandby, Warning, unit, unit + " was started on this standby, and vipd stops it",
		"it runs on the holder only; `vipd check` says whether the boot or a socket starts it",
	}
}

// Enabled says that the boot starts a unit, through the unit by.
func Enabled(unit, by string) Diagnostic {
	d := Diagnostic{UnitEnabled, Warning, unit, unit + " is enabled at boot", "systemctl disable " + by}
	if by != unit {
		d.Text += " through " + by
	}
	if strings.HasSuffix(by, ".mount") {
		d.Hint = "add noauto to its line in /etc/fstab, or " + d.Hint
	}
	d.Text += ", so it runs on a standby until vipd stops it"
	return d
}

// StopUnawaited says that the stop of a unit ends before that of its parts or, without parts, of its processes.
func StopUnawaited(unit string, parts []string) Diagnostic {
	if len(parts) == 0 {
		return Diagnostic{
			UnitStopUnawaited, Warning, unit, "the stop of " + unit + " does not end all its processes, and one that remains keeps the next holder from starting it",
			"set KillMode=mixed in the unit",
		}
	}
	what := strings.Join(parts, ", ")
	hint := "list " + what + " in services instead"
	return Diagnostic{UnitStopUnawaited, Warning, unit, "the stop of " + unit + " does not wait for " + what + ", so the service can run on two hosts in a switchover", hint}
}

// BeforeVipd says that vipd's own unit is ordered after one that its hooks probably stop.
func BeforeVipd(unit, own string) Diagnostic {
	return Diagnostic{
		UnitBeforeVipd, Warning, unit, own + " is ordered after " + unit + ", so a hook that stops that unit hangs while vipd stops",
		"remove the After=, or list " + unit + " in services",
	}
}

func journal(unit string) string { return "`journalctl -u " + unit + " -e` shows its log" }
