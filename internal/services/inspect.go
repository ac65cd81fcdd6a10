package services

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services/systemd"
)

// This file examines whether a systemd unit is suitable for the key services. vipd must be able to start it, see it run
// and stop all of it, and nothing else should start it. What makes that impossible is an error, and what only puts it
// at risk is a warning.

// inspectTimeout limits the wait for systemd's answers about one unit.
const inspectTimeout = 10 * time.Second

// Inspect examines an item on this host, among the listed ones of all groups. It returns the warnings about it, or an
// error if vipd cannot run it. Every command and the daemon judge a unit with it.
func Inspect(ctx context.Context, host Systemd, item Service, listed []Service) ([]diag.Diagnostic, error) {
	name := item.Unit
	if !item.IsUnit() { // an OCF resource is examined by its agent, in [Validate]
		return nil, nil
	}
	d, err := inspect(ctx, host, name)
	switch {
	case err != nil, d.State.Unusable():
		return nil, unusable(name, d.State, err).Err()
	case d.Ends:
		return nil, diag.Unsuitable(name, "ends after its start, so it would count as failed",
			"add RemainAfterExit=yes to the unit, or run the command from hooks.master").Err()
	case !d.Manual:
		return nil, diag.Unsuitable(name, "may not be started or stopped by a command",
			"set RefuseManualStart=no and RefuseManualStop=no in the unit, or list the one that starts it").Err()
	case d.ID != name && lists(listed, d.ID):
		return nil, diag.Unsuitable(name, "is another name for "+d.ID+", which is listed too", "remove one of them").Err()
	case d.ID != name: // the advice to disable it would remove that name
		return []diag.Diagnostic{diag.Alias(name, d.ID)}, nil
	}
	var warnings []diag.Diagnostic
	unlisted := func(units []string) []string {
		return slices.DeleteFunc(units, func(unit string) bool { return lists(listed, unit) })
	}
	if d.Booted != "" && (d.Booted == name || !lists(listed, d.Booted)) {
		warnings = append(warnings, diag.Enabled(name, d.Booted, systemd.IsTrigger(d.Booted)))
	}
	if loose := unlisted(d.Loose); len(loose) > 0 {
		warnings = append(warnings, diag.NotStoppedWith(name, loose))
	}
	if parts := unlisted(d.Unawaited); len(parts) > 0 {
		warnings = append(warnings, diag.StopUnawaited(name, parts))
	}
	if d.LeavesProcesses != "" {
		warnings = append(warnings, diag.LeavesProcesses(d.LeavesProcesses))
	}
	return warnings, nil
}

// InspectOrder warns of the services that own, vipd's unit, is ordered after, and that neither the boot
// nor list starts. So a hook does, and would wait for vipd when it stops them. It is silent where it cannot tell.
func InspectOrder(ctx context.Context, own string, list []Service) (warnings []diag.Diagnostic) {
	d, _ := inspect(ctx, systemd.Bus{}, own)
	for _, name := range d.After {
		if !strings.HasSuffix(name, ".service") || strings.HasPrefix(name, "vipd") || lists(list, name) {
			continue
		}
		if before, err := inspect(ctx, systemd.Bus{}, name); err == nil && before.Disabled && before.Booted == "" {
			warnings = append(warnings, diag.BeforeVipd(name, own))
		}
	}
	return warnings
}

func inspect(ctx context.Context, host Systemd, unit string) (systemd.Definition, error) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	return host.Inspect(ctx, unit)
}

// lists reports whether a list has an item of that name.
func lists(list []Service, unit string) bool {
	return slices.ContainsFunc(list, func(s Service) bool { return s.Unit == unit })
}

// unusable describes a unit that systemd cannot load, or about which it does not answer.
func unusable(unit string, s systemd.State, err error) diag.Diagnostic {
	switch {
	case err != nil:
		return unreachable(unit, err)
	case s.Load == "not-found":
		return diag.Unusable(unit, "is "+s.String(), "install it, or correct the name: `systemctl list-unit-files` shows this host's units")
	case s.Load == "masked":
		return diag.Unusable(unit, "is masked",
			"run `systemctl unmask "+hint.Quote(unit)+"`; disabling it is enough to keep it out of the boot")
	}
	return diag.Unusable(unit, "is "+s.String(), "`systemctl status "+hint.Quote(unit)+"` says why")
}

// unreachable describes an item that cannot be observed.
func unreachable(unit string, err error) diag.Diagnostic {
	return diag.Unusable(unit, "cannot be managed: "+err.Error(), cmp.Or(hint.Of(err), "without root, vipd needs the system bus: systemctl status dbus"))
}
