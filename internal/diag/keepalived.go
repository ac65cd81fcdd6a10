package diag

import (
	"fmt"
	"net/netip"
)

// The codes about scripts that were written for keepalived.
var (
	CodeScriptUsesKeepalived = declare("script_uses_keepalived",
		"a script [stops, starts or queries keepalived](keepalived.md#scripts)")
	CodeScriptExpectsPrefix = declare("script_expects_prefix",
		"a script expects a VIP with the prefix length of its subnet")
)

// KeepalivedUse is what a script does with keepalived.
type KeepalivedUse int

// The uses. The zero value is none.
const (
	StopsKeepalived KeepalivedUse = iota + 1
	RestartsKeepalived
	StartsKeepalived
	ReloadsKeepalived
	QueriesKeepalived   // whether it runs
	ReadsVRRPState      // from its dump files, D-Bus or SNMP
	ReadsKeepalivedConf // or changes it
)

// StopFile takes the place of a stopped keepalived: a check fails while it exists.
const StopFile = "/run/vipd.stopped"

// ScriptUsesKeepalived says that the command at a place, such as FILE:LINE, depends on keepalived.
func ScriptUsesKeepalived(place string, use KeepalivedUse) Diagnostic {
	const check = ", with the check `{name: stopped, file: {path: " + StopFile + ", absent: true}}` in each group, which `vipd import` adds when it finds this"
	var does, hint string
	switch use {
	case StopsKeepalived:
		does = "stops keepalived, which no longer moves the VIP"
		hint = "write `touch " + StopFile + "` instead" + check + "; the host holds again once you remove that file. In a check without a weight, `exit 1` works too"
	case RestartsKeepalived:
		does = "restarts keepalived, which no longer moves the VIP, and would bind it beside vipd"
		hint = "write `touch " + StopFile + "; (sleep 10; rm -f " + StopFile + ") &` instead" + check
	case StartsKeepalived:
		does = "starts keepalived, which would bind the VIP beside vipd"
		hint = "write `rm -f " + StopFile + "` instead, which undoes the replacement for a stop"
	case ReloadsKeepalived:
		does = "reloads keepalived, which has no effect on vipd"
		hint = "delete the command; after a change of vipd's file, run `vipd reload`"
	case QueriesKeepalived:
		does = "looks for keepalived, which no longer runs"
		hint = "delete the test, since vipd runs whenever it runs a script; or look for `vipd` instead"
	case ReadsVRRPState:
		does = "asks keepalived for its state, which it no longer has"
		hint = "test `[ \"$VIPD_STATE\" = MASTER ]` instead"
	case ReadsKeepalivedConf:
		does = "uses keepalived.conf, which vipd does not read"
		hint = "take the VIPs from `$VIPD_ADDRESSES` and the interface from `$VIPD_INTERFACE`; a check's weight changes the priority"
	}
	return Diagnostic{CodeScriptUsesKeepalived, Warning, place, place + " " + does, hint}
}

// ScriptExpectsPrefix says that the command at a place has a VIP with a prefix length that vipd may not bind.
func ScriptExpectsPrefix(place string, vip netip.Prefix) Diagnostic {
	bound := netip.PrefixFrom(vip.Addr(), vip.Addr().BitLen())
	return Diagnostic{
		CodeScriptExpectsPrefix, Warning, place,
		fmt.Sprintf("%s expects %s, but vipd binds the VIP as %s if the host has its own address in that subnet", place, vip, bound),
		fmt.Sprintf("if it has, write `%s` instead", bound),
	}
}

// ScriptExpectsSecondary says that the command at a place looks for a secondary address, which a /32 never is.
func ScriptExpectsSecondary(place string) Diagnostic {
	return Diagnostic{
		CodeScriptExpectsPrefix, Warning, place,
		place + " looks for a secondary address, but beside the host's own address vipd binds a VIP as /32, which is never secondary",
		"test `[ \"$VIPD_STATE\" = MASTER ]` instead",
	}
}

// ScriptLacksInterpreter says that vipd may run a script which keepalived has skipped.
func ScriptLacksInterpreter(script string) Diagnostic {
	return Diagnostic{
		CodeScriptUsesKeepalived, Warning, script,
		script + " does not begin with #!, so keepalived may never have run it, as 2.2.7 does not; vipd runs it with /bin/sh",
		"make sure that it should run, and add a #! line",
	}
}

// CodeCutoverUnfinished is the code of [CutoverUnfinished].
var CodeCutoverUnfinished = declare("cutover_unfinished", "`vipd cutover` has started vipd, and has not replaced keepalived yet")

// CutoverUnfinished says that the daemon is in its trial.
func CutoverUnfinished() Diagnostic {
	return Diagnostic{
		Code: CodeCutoverUnfinished, Severity: Warning, Text: "the cutover is not finished: vipd leaves the VIPs and the service to keepalived",
		Hint: "if `vipd cutover` was interrupted, repeat it, or run it with --rollback",
	}
}

// AwaitsCutover is [NoCluster] for a daemon that leaves its host to keepalived. command is `vipd cutover` with its
// flags.
func AwaitsCutover(command string) Diagnostic {
	d := NoCluster()
	d.Text += ", and keepalived manages the VIP here, so vipd does nothing"
	d.Hint = "`" + command + "` replaces keepalived without a failover; see \"Cut over\" in /usr/share/doc/vipd/docs/keepalived.md"
	return d
}

// CodeKeepalivedRuns is the code of [KeepalivedRuns].
var CodeKeepalivedRuns = declare("keepalived_runs", "keepalived manages a VIP on a member too")

// KeepalivedRuns says that keepalived has been started on a member, for one of its VIPs.
func KeepalivedRuns(member string) Diagnostic {
	return Diagnostic{
		Code: CodeKeepalivedRuns, Severity: Warning, Subject: member,
		Text: "keepalived runs on " + member + " for a VIP of vipd, and its scripts may start or stop the service",
		Hint: "`vipd cutover` there ends and disables it without running its scripts, unlike `systemctl stop keepalived`; " +
			"then check the service",
	}
}
