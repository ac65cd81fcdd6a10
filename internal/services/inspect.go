package services

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/systemd"
)

// inspectTimeout limits the wait for systemd's answers about one unit.
const inspectTimeout = 10 * time.Second

// Inspect examines the unit list[i] on this host. It returns the warnings about it, or an error if vipd
// cannot run it.
func Inspect(ctx context.Context, list []Service, i int) ([]diag.Diagnostic, error) {
	name := list[i].Unit
	if list[i].OCF != nil { // see [ocf.Inspect]
		return nil, nil
	}
	d, err := inspect(ctx, name)
	switch {
	case err != nil, d.State.Unusable():
		return nil, unusable(name, d.State, err).Err()
	case d.Ends:
		return nil, diag.Unusable(name, "ends after its start, so it would count as failed", "add RemainAfterExit=yes to the unit, or run the command from hooks.master").Err()
	}
	var warnings []diag.Diagnostic
	if d.Booted != "" {
		warnings = append(warnings, diag.Enabled(name, d.Booted))
	}
	if parts := slices.DeleteFunc(d.Unawaited, func(part string) bool { return lists(list, part) }); len(parts) > 0 || d.LeavesProcesses {
		warnings = append(warnings, diag.StopUnawaited(name, parts))
	}
	return warnings, nil
}

// InspectOrder warns of the services that own, vipd's unit, is ordered after, and that neither the boot
// nor list starts. So a hook does, and would wait for vipd when it stops them. It is silent where it cannot tell.
func InspectOrder(ctx context.Context, own string, list []Service) (warnings []diag.Diagnostic) {
	d, _ := inspect(ctx, own)
	for _, name := range d.After {
		if !strings.HasSuffix(name, ".service") || strings.HasPrefix(name, "vipd") || lists(list, name) {
			continue
		}
		if before, err := inspect(ctx, name); err == nil && before.Disabled && before.Booted == "" {
			warnings = append(warnings, diag.BeforeVipd(name, own))
		}
	}
	return warnings
}

func inspect(ctx context.Context, unit string) (systemd.Definition, error) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	return systemd.Host{}.Inspect(ctx, unit)
}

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
		return diag.Unusable(unit, "is masked", "systemctl unmask "+unit+"; `systemctl disable` is enough to keep it out of the boot")
	}
	return diag.Unusable(unit, "is "+s.String(), "`systemctl status "+unit+"` says why")
}

// unreachable describes an item that cannot be observed.
func unreachable(unit string, err error) diag.Diagnostic {
	return diag.Unusable(unit, "cannot be managed: "+err.Error(), cmp.Or(hint.Of(err), "without root, vipd needs the system bus: systemctl status dbus"))
}
