package services

import (
	"context"
	"path"
	"slices"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/services/systemd"
)

// This file says whether a standby shows that the items would not start there. Nothing is started, and the result is
// only reported. Whatever starts earlier may provide what is missing now, such as a disk with the executable. In doubt,
// nothing is reported.

// Standby is a host on which a group's items are stopped.
type Standby struct {
	Name  string
	Items []Service
	// Binds are the addresses on which the items listen on the holder.
	Binds []hostreport.Bind
	// Prepared says that a script precedes the first item in a failover, and might attach a disk.
	Prepared bool
}

// Foresee returns the first reason why a unit would not start on a standby.
func Foresee(ctx context.Context, host Systemd, s Standby) (_ diag.Diagnostic, found bool) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	earlier := supply{anything: s.Prepared}
	var yielding []string // the units whose ports are no obstacle
	for _, item := range s.Items {
		if !item.IsUnit() {
			earlier.addResource(item)
			continue
		}
		needs, err := host.Needs(ctx, item.Unit)
		if err != nil {
			return diag.Diagnostic{}, false // a systemd that does not answer makes the host unhealthy, which says so
		}
		yielding = slices.Concat(yielding, []string{item.Unit}, needs.Displaces)
		if lack, lacking := earlier.firstUnmet(needs); lacking {
			return describeLack(s.Name, item.Unit, lack), true
		}
		// A unit joins the supply only after its own test, since it can provide only for the items after it.
		earlier = earlier.with(needs, "")
	}
	// The ports come last, because any unit of the list may displace the program that has one.
	return takenPort(ctx, host, s, yielding)
}

func describeLack(host, unit string, l systemd.Lack) diag.Diagnostic {
	if l.Unit != "" {
		return diag.RequirementMissing(host, unit, l.By, l.Unit, l.Problem)
	}
	return diag.FileMissing(host, unit, l.By, l.Path, l.Problem)
}

// supply is what has started by the time that a unit does.
type supply struct {
	units  []string
	mounts []string // mount points
	// anything says that a program has run, of which vipd cannot know what it creates or mounts.
	anything bool
}

func (s *supply) addResource(item Service) {
	if _, mounts := item.Mount(nil); mounts {
		s.mounts = append(s.mounts, path.Clean(item.Params()["directory"]))
	} else {
		s.anything = true
	}
}

// with returns s after the units that a start starts, except one.
func (s supply) with(needs systemd.Needs, except string) supply {
	s.units = slices.Clone(s.units)
	s.mounts = slices.Clone(s.mounts)
	for _, unit := range needs.Starts {
		if unit == except {
			continue
		}
		s.units = append(s.units, unit)
		if where, mounts := needs.Mounts[unit]; mounts {
			s.mounts = append(s.mounts, where)
		}
	}
	return s
}

// firstUnmet returns the first lack of a start that neither s nor another unit of that start may make up for. The
// started unit itself comes last, and so provides nothing to those that it requires.
func (s supply) firstUnmet(needs systemd.Needs) (systemd.Lack, bool) {
	for _, l := range needs.Lacks {
		dependencies := systemd.Needs{Starts: needs.Starts[1:], Mounts: needs.Mounts}
		if !s.with(dependencies, l.By).mayProvide(l) {
			return l, true
		}
	}
	return systemd.Lack{}, false
}

func (s supply) mayProvide(l systemd.Lack) bool {
	isService := func(unit string) bool { return path.Ext(unit) == ".service" }
	anything := s.anything || l.Late || slices.ContainsFunc(s.units, isService)
	switch {
	case path.Ext(l.Unit) == ".mount": // systemd makes up the unit of a file system that something else has mounted
		return anything || slices.ContainsFunc(s.mounts, func(dir string) bool { return mountUnit(dir) == l.Unit })
	case l.Unit != "":
		return l.Inactive && (anything || slices.Contains(s.units, l.Unit))
	case slices.ContainsFunc(s.mounts, func(dir string) bool { return leadsInto(l.Path, dir) }):
		return true
	}
	return anything && !isPackaged(l.Path)
}
