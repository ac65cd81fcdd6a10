package systemd

import (
	"cmp"
	"context"
	"os"
	"slices"
	"strings"

	sd "github.com/coreos/go-systemd/v22/dbus"
)

// This file answers two questions about the boot of this host: whether the next one would start vipd, and which
// services the last one has left failed.

// IsLeftOutOfBoot reports whether this process is the main one of a service that the next boot would not start.
func (Bus) IsLeftOutOfBoot(ctx context.Context, unit string) (leftOut bool, err error) {
	err = attempt(ctx, func(c *conn) error {
		r := &reader{conn: c}
		// Only a disabled unit needs the further questions: another unit may still start it at boot.
		if read[string](ctx, r, unit, "Unit", "UnitFileState") != "disabled" {
			return r.err
		}
		pid, err := property[uint32](ctx, c, unitPath(unit), "Service", "MainPID")
		starters := read[[]string](ctx, r, unit, "Unit", "WantedBy")
		starters = append(starters, read[[]string](ctx, r, unit, "Unit", "RequiredBy")...)
		// The boot may have a target of its own.
		inTarget := slices.ContainsFunc(starters, func(name string) bool { return strings.HasSuffix(name, ".target") })
		leftOut = int(pid) == os.Getpid() && !inTarget && r.booted(ctx, unit) == ""
		return cmp.Or(err, r.err)
	})
	return leftOut && err == nil, err
}

// FailedServices returns the names of the services that have failed, and that systemd does not restart, sorted.
func (Bus) FailedServices(ctx context.Context) (names []string, err error) {
	var failed []sd.UnitStatus
	err = attempt(ctx, func(c *conn) error {
		method := manager + ".ListUnitsByPatterns"
		return c.manager().CallWithContext(ctx, method, 0, []string{"failed"}, []string{"*.service"}).Store(&failed)
	})
	for _, u := range failed {
		names = append(names, u.Name)
	}
	slices.Sort(names)
	return names, err
}
