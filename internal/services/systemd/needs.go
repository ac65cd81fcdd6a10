package systemd

import (
	"context"
	"path"
	"slices"

	"github.com/vipd/vipd/internal/netstate"
)

// This file foresees the start of a stopped unit, without starting anything. It follows the dependencies as systemd
// would, and notes what is missing on this host now. The caller judges whether an earlier start would still provide it.

// Needs is what the start of a unit would meet on this host.
type Needs struct {
	// Lacks is what the unit, or one without which it does not start, needs and does not find.
	Lacks []Lack
	// Starts lists the stopped units that would start, the unit itself first.
	Starts []string
	// Mounts has the mount points of the mount units among Starts, by unit.
	Mounts map[string]string
	// Displaces lists the running units that the start would stop, because of Conflicts=.
	Displaces []string
}

// Lack is something that a unit needs. Either Unit or Path is set.
type Lack struct {
	By   string // the unit that needs it
	Unit string
	Path string
	// Problem completes a sentence about Unit or Path, such as "is masked".
	Problem string
	// Inactive says that Unit is only not running, and that By does not start it (Requisite=).
	Inactive bool
	// Late says that By runs another command before it needs Path.
	Late bool
}

// Needs returns what the start of a unit would meet. A unit that runs needs nothing.
func (Bus) Needs(ctx context.Context, unit string) (n Needs, err error) {
	err = attempt(ctx, func(c *conn) error {
		w := &startWalk{conn: c, needs: Needs{Mounts: make(map[string]string)}}
		if w.isStartable(ctx, unit) {
			w.visit(ctx, unit, listed)
		}
		n = w.needs
		return w.err
	})
	return n, err
}

// Sockets returns all sockets on which this host listens.
func (Bus) Sockets() ([]netstate.Listener, error) { return netstate.Listeners() }

// stake says which failures of a unit would fail the start that is being foreseen.
type stake int

const (
	wanted   stake = iota // none
	required              // a unit that it requires cannot be loaded
	awaited               // also a failure of its own start, unless a condition skips that
	listed                // also a skipped start
)

// startWalk visits the units that one start would start.
type startWalk struct {
	reader
	needs   Needs
	visited map[string]stake
}

func (w *startWalk) isActive(ctx context.Context, unit string) bool {
	return State{Active: read[string](ctx, &w.reader, unit, "Unit", "ActiveState")}.Running()
}

func (w *startWalk) load(ctx context.Context, unit string) State {
	return State{Load: read[string](ctx, &w.reader, unit, "Unit", "LoadState")}
}

func (w *startWalk) isStartable(ctx context.Context, unit string) bool {
	return !w.isActive(ctx, unit) && !w.load(ctx, unit).Unusable()
}

// related returns the units in a dependency of a unit. A slice or a device is left out: systemd creates the first, and
// the second is inactive in a container even if it exists.
func (w *startWalk) related(ctx context.Context, unit, relation string) []string {
	units := slices.DeleteFunc(read[[]string](ctx, &w.reader, unit, "Unit", relation), func(name string) bool {
		return path.Ext(name) == ".slice" || path.Ext(name) == ".device"
	})
	slices.Sort(units) // systemd's order varies, and the first lack is reported
	return units
}

// visit examines a stopped unit that is loaded. It does so again only if more is at stake than the first time.
func (w *startWalk) visit(ctx context.Context, unit string, s stake) {
	before, seen := w.visited[unit]
	if w.err != nil || (seen && before >= s) {
		return
	}
	if w.visited == nil {
		w.visited = make(map[string]stake)
	}
	// The unit is marked before its dependencies are visited, so that a cycle ends.
	w.visited[unit] = s
	if !seen {
		w.noteStart(ctx, unit)
	}
	w.visitRequirements(ctx, unit, s)
	w.visitWants(ctx, unit, s)
	if s >= awaited {
		w.needs.Lacks = append(w.needs.Lacks, w.missingFiles(ctx, unit, s == listed)...)
	}
}

// noteStart records what the start of a unit would change on this host.
func (w *startWalk) noteStart(ctx context.Context, unit string) {
	w.needs.Starts = append(w.needs.Starts, unit)
	switch path.Ext(unit) {
	case ".mount":
		w.needs.Mounts[unit] = read[string](ctx, &w.reader, unit, "Mount", "Where")
	case ".automount":
		w.needs.Mounts[unit] = read[string](ctx, &w.reader, unit, "Automount", "Where")
	}
	for _, other := range slices.Concat(w.related(ctx, unit, "Conflicts"), w.related(ctx, unit, "ConflictedBy")) {
		if path.Ext(other) != ".target" && w.isActive(ctx, other) {
			w.needs.Displaces = append(w.needs.Displaces, other)
		}
	}
}

func (w *startWalk) visitRequirements(ctx context.Context, unit string, s stake) {
	var serves []string // a listed socket is of no use without its service
	if s == listed && path.Ext(unit) == ".socket" {
		serves = w.related(ctx, unit, "Triggers")
	}
	for _, other := range slices.Concat(w.related(ctx, unit, "Requires"), w.related(ctx, unit, "BindsTo"), serves) {
		if w.isActive(ctx, other) {
			continue
		}
		switch state := w.load(ctx, other); {
		case state.Unusable() && s >= required:
			w.needs.Lacks = append(w.needs.Lacks, Lack{By: unit, Unit: other, Problem: "is " + state.String()})
		case state.Unusable():
		case s >= awaited && slices.Contains(append(w.related(ctx, unit, "After"), serves...), other):
			w.visit(ctx, other, awaited)
		default:
			w.visit(ctx, other, min(s, required))
		}
	}
	for _, other := range w.related(ctx, unit, "Requisite") {
		if s >= awaited && !w.isActive(ctx, other) {
			w.needs.Lacks = append(w.needs.Lacks, Lack{By: unit, Unit: other, Problem: "does not run", Inactive: true})
		}
	}
}

// visitWants follows the weak dependencies. Only the members of a listed unit must run; see members.go.
func (w *startWalk) visitWants(ctx context.Context, unit string, s stake) {
	for _, other := range w.related(ctx, unit, "Wants") {
		switch {
		case !w.isStartable(ctx, other):
		case s == listed && slices.Contains(w.members(ctx, unit), other) && !w.ends(ctx, other):
			w.visit(ctx, other, awaited)
		default:
			w.visit(ctx, other, wanted)
		}
	}
}
