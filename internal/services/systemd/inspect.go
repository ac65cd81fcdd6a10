package systemd

import (
	"cmp"
	"context"
	"slices"
	"strings"
)

// This file reads how a unit is defined, as opposed to what it is doing. The caller judges from that whether vipd alone
// would control it. The members of a unit are those that it stands for, such as the services that are PartOf= a target.

// Definition is what the files of a unit and of its neighbours say about it.
type Definition struct {
	State State // without its members
	// ID is the unit's own name, of which another may be an alias.
	ID string
	// Manual says that a command may start and stop the unit.
	Manual bool
	// Disabled says that the unit could be enabled, and is not.
	Disabled bool
	// Booted is the unit through which the boot starts this one or a member, usually itself; "" if the boot does not.
	Booted string
	// Ends says that the unit is never active, because it is a one-shot service without RemainAfterExit=.
	Ends bool
	// LeavesProcesses is the unit or member that has KillMode=none or KillMode=process; "" if none has.
	LeavesProcesses string
	// Unawaited lists the services that stop with the unit, and for which its stop does not wait.
	Unawaited []string
	// Loose lists the services that a target starts, and that do not stop with it.
	Loose []string
	// After lists the units that it is ordered after.
	After []string
}

// Inspect returns the definition of a unit.
func (Bus) Inspect(ctx context.Context, unit string) (d Definition, err error) {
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

// read returns a property of a unit. After a failure it returns the zero value, and r has the error.
func read[T bool | string | uint64 | []string](ctx context.Context, r *reader, unit, iface, name string) T {
	value, err := property[T](ctx, r.conn, unitPath(unit), iface, name)
	r.err = cmp.Or(r.err, err)
	return value
}

// definition reads the properties of a unit and of its neighbours. The result is incomplete if r has an error
// afterwards.
func (r *reader) definition(ctx context.Context, unit string) (d Definition) {
	d.State, r.err = r.ownState(ctx, unit)
	d.ID = read[string](ctx, r, unit, "Unit", "Id")
	d.Ends = r.ends(ctx, unit)
	d.Manual = !read[bool](ctx, r, unit, "Unit", "RefuseManualStart") && !read[bool](ctx, r, unit, "Unit", "RefuseManualStop")
	d.After = read[[]string](ctx, r, unit, "Unit", "After")
	d.Disabled = read[string](ctx, r, unit, "Unit", "UnitFileState") == "disabled"
	members := r.members(ctx, unit)
	for _, name := range append([]string{d.ID}, members...) {
		d.Booted = cmp.Or(d.Booted, r.booted(ctx, name))
		if strings.HasSuffix(name, ".service") && slices.Contains([]string{"none", "process"}, read[string](ctx, r, name, "Service", "KillMode")) {
			d.LeavesProcesses = cmp.Or(d.LeavesProcesses, name)
		}
	}
	parts := read[[]string](ctx, r, unit, "Unit", "ConsistsOf")
	awaited := slices.Concat(members, read[[]string](ctx, r, unit, "Unit", "Before")) // what starts after a unit stops before it
	d.Unawaited = servicesIn(parts, awaited)
	if strings.HasSuffix(unit, ".target") {
		stopped := slices.Concat(parts, read[[]string](ctx, r, unit, "Unit", "BoundBy"), read[[]string](ctx, r, unit, "Unit", "RequiredBy"))
		d.Loose = slices.DeleteFunc(servicesIn(r.started(ctx, unit), parts), func(name string) bool {
			return r.ends(ctx, name) || (slices.Contains(stopped, name) && slices.Contains(awaited, name))
		})
	}
	return d
}

// servicesIn returns the services among units that are not in except, sorted.
func servicesIn(units, except []string) []string {
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(units))), func(name string) bool {
		return !strings.HasSuffix(name, ".service") || slices.Contains(except, name)
	})
}

// booted returns the enabled unit that starts unit at boot, directly or through others, or "".
func (r *reader) booted(ctx context.Context, unit string) string {
	boot := []string{"multi-user.target", "graphical.target", "local-fs.target", "remote-fs.target"} // generators add to these
	queue := []string{unit}
	for i := 0; i < len(queue) && r.err == nil; i++ {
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
