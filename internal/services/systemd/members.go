package systemd

import (
	"cmp"
	"context"
	"path"
	"slices"
)

// This file combines the states of several units into one, so that an active target with a dead service does not count
// as running, nor an inactive one with a live service as stopped.
//
// Some units have no process of their own, and stand for others, their members:
//
//	a target, or a one-shot service    the units that are PartOf= it
//	a socket, timer, path, automount   the units that it triggers
//
// Such a unit is stopped only if all its members are. It runs only if the parts run that it starts.

// IsTrigger reports whether a unit starts another on demand.
func IsTrigger(unit string) bool {
	return slices.Contains([]string{".socket", ".timer", ".path", ".automount"}, path.Ext(unit))
}

// members returns the members of a unit, sorted.
func (r *reader) members(ctx context.Context, unit string) (all []string) {
	switch kind := path.Ext(unit); {
	case IsTrigger(unit):
		all = read[[]string](ctx, r, unit, "Unit", "Triggers")
	case kind == ".target", kind == ".service":
		all = read[[]string](ctx, r, unit, "Unit", "ConsistsOf")
		if len(all) > 0 && kind == ".service" && read[string](ctx, r, unit, "Service", "Type") != "oneshot" {
			return nil
		}
	}
	slices.Sort(all)
	return all
}

// started returns the units that a start of unit starts too.
func (r *reader) started(ctx context.Context, unit string) []string {
	return slices.Concat(read[[]string](ctx, r, unit, "Unit", "Wants"), read[[]string](ctx, r, unit, "Unit", "Requires"))
}

// ends reports whether a unit is never active, because it is a one-shot service without RemainAfterExit=.
func (r *reader) ends(ctx context.Context, unit string) bool {
	return path.Ext(unit) == ".service" && read[string](ctx, r, unit, "Service", "Type") == "oneshot" &&
		!read[bool](ctx, r, unit, "Service", "RemainAfterExit")
}

// mustRun reports whether a part, which is in the state s, has to run while its unit does.
func (r *reader) mustRun(ctx context.Context, part string, s State) bool {
	skipped := read[uint64](ctx, r, part, "Unit", "ConditionTimestampMonotonic") != 0 && !read[bool](ctx, r, part, "Unit", "ConditionResult")
	return !s.Unusable() && !skipped && !r.ends(ctx, part)
}

// survey reads the states of a unit and of its members.
type survey struct {
	reader
	own map[string]State // of each unit so far, without its members
}

func (c *conn) survey() *survey { return &survey{reader{conn: c}, make(map[string]State)} }

// state returns the state of a unit with its members.
func (c *conn) state(ctx context.Context, unit string) (State, error) {
	v := c.survey()
	s := v.whole(ctx, unit)
	return s, v.err
}

// whole returns the state of a unit with its members. For a running unit, that is the state of the first part that
// should run and does not. For a stopped one, a member that has not stopped appears in its Remains.
func (v *survey) whole(ctx context.Context, unit string) State {
	s, err := v.ownState(ctx, unit)
	v.own[unit] = s
	v.err = cmp.Or(v.err, err)
	if v.err != nil || (!s.Running() && !s.Stopped()) {
		return s
	}
	members := v.members(ctx, unit)
	if s.Running() && len(members) > 0 {
		started := v.started(ctx, unit)
		members = slices.DeleteFunc(members, func(m string) bool { return IsTrigger(unit) || !slices.Contains(started, m) })
	}
	whole := s
	if s.Stopped() {
		whole.Disk = v.unreleased(ctx, v.diskOf(ctx, unit))
	}
	for _, name := range members {
		if _, seen := v.own[name]; seen { // two units may be parts of each other
			continue
		}
		switch m := v.whole(ctx, name); {
		case s.Stopped() && !m.Stopped():
			whole.Remains = cmp.Or(whole.Remains, Remains{Unit: name, Active: true})
		case s.Stopped() && m.Remains != Remains{}:
			m.Remains.Unit = cmp.Or(m.Remains.Unit, name)
			whole.Remains = cmp.Or(whole.Remains, m.Remains)
		case s.Stopped():
			whole.Disk = cmp.Or(whole.Disk, m.Disk)
		case m.Running() || !whole.Running() || !v.mustRun(ctx, name, m):
			whole.Restarts += m.Restarts
		default:
			m.Part = cmp.Or(m.Part, name)
			m.Restarts += whole.Restarts
			m.Remains = Remains{}
			whole = m
			if m.Stopped() {
				whole.Remains = Remains{Unit: unit, Active: true}
			}
		}
	}
	return whole
}
