package systemd

import (
	"cmp"
	"context"
	"slices"
	"strings"
)

// Definition is what the files of a unit and of its neighbours say about it.
type Definition struct {
	State State
	// Disabled says that the unit could be enabled, and is not.
	Disabled bool
	// Booted is the unit through which the boot starts this one, usually itself; "" if the boot does not.
	Booted string
	// Ends says that the unit is never active, because it is a one-shot service without RemainAfterExit=.
	Ends bool
	// LeavesProcesses says that the unit has KillMode=none or KillMode=process.
	LeavesProcesses bool
	// Unawaited lists the services that stop with the unit, and for which its stop does not wait.
	Unawaited []string
	// After lists the units that it is ordered after.
	After []string
}

// Inspect returns the definition of a unit.
func (Host) Inspect(ctx context.Context, unit string) (d Definition, err error) {
	err = retry(ctx, func(c *conn) error {
		r := &reader{conn: c}
		d = r.definition(ctx, unit)
		return r.err
	})
	return d, err
}

// reader reads properties, and keeps the first error.
type reader struct {
	*conn
	err error
}

func read[T bool | string | []string](ctx context.Context, r *reader, unit, iface, name string) T {
	value, err := property[T](ctx, r.conn, unitPath(unit), iface, name)
	r.err = cmp.Or(r.err, err)
	return value
}

func (r *reader) definition(ctx context.Context, unit string) (d Definition) {
	d.State, r.err = r.state(ctx, unit)
	d.After, d.Disabled = read[[]string](ctx, r, unit, "Unit", "After"), read[string](ctx, r, unit, "Unit", "UnitFileState") == "disabled"
	d.Booted = r.booted(ctx, read[string](ctx, r, unit, "Unit", "Id"))
	if strings.HasSuffix(unit, ".service") {
		d.Ends = read[string](ctx, r, unit, "Service", "Type") == "oneshot" && !read[bool](ctx, r, unit, "Service", "RemainAfterExit")
		d.LeavesProcesses = slices.Contains([]string{"none", "process"}, read[string](ctx, r, unit, "Service", "KillMode"))
	}
	awaited := read[[]string](ctx, r, unit, "Unit", "Before") // what starts after a unit stops before it
	parts := read[[]string](ctx, r, unit, "Unit", "ConsistsOf")
	if strings.HasSuffix(unit, ".target") {
		parts = append(parts, read[[]string](ctx, r, unit, "Unit", "Wants")...)
	}
	for _, part := range slices.Compact(slices.Sorted(slices.Values(parts))) {
		if strings.HasSuffix(part, ".service") && !slices.Contains(awaited, part) {
			d.Unawaited = append(d.Unawaited, part)
		}
	}
	return d
}

// booted returns the enabled unit that starts unit at boot, directly or through others, or "".
func (r *reader) booted(ctx context.Context, unit string) string {
	boot := []string{"multi-user.target", "graphical.target", "local-fs.target", "remote-fs.target"} // generators add to these
	for queue, i := []string{unit}, 0; i < len(queue) && r.err == nil; i++ {
		if read[string](ctx, r, queue[i], "Unit", "UnitFileState") == "enabled" {
			return queue[i]
		}
		for _, relation := range []string{"WantedBy", "RequiredBy", "TriggeredBy"} {
			for _, by := range read[[]string](ctx, r, queue[i], "Unit", relation) {
				if slices.Contains(boot, by) {
					return queue[i]
				}
				if !slices.Contains(queue, by) {
					queue = append(queue, by)
				}
			}
		}
	}
	return ""
}
