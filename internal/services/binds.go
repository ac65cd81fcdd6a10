package services

import (
	"cmp"
	"context"
	"slices"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/netstate"
)

// This file finds out whether another program has a port that the units need. Only the holder can see which ports those
// are, so the holder tells the standbys. A port that the file names for another purpose, such as drill.probe, says
// nothing: it may belong to a proxy that runs on all hosts.

// maxBinds keeps a host's report short.
const maxBinds = 8

// Binds returns where the running items listen, the lowest ports first. The key liveness stands in for the sockets that
// this process cannot attribute to a unit.
func Binds(ctx context.Context, host Systemd, items []Service) (binds []hostreport.Bind, err error) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	for _, item := range items {
		if !item.IsUnit() {
			continue
		}
		listeners, known, err := host.Listeners(ctx, item.Unit)
		if err != nil {
			return nil, err
		}
		if !known && item.Liveness.IsValid() {
			binds = append(binds, hostreport.Bind{Unit: item.Unit, At: item.Liveness})
		}
		for _, l := range listeners {
			isFixed := l.At.Port() < netstate.FirstEphemeralPort || l.At.Port() == item.Liveness.Port()
			if known && !l.UDP && isFixed {
				binds = append(binds, hostreport.Bind{Unit: item.Unit, At: l.At, V6Only: l.V6Only})
			}
		}
	}
	// The list is sorted before it is cut, so that duplicates go and the same ports remain each time.
	slices.SortFunc(binds, func(a, b hostreport.Bind) int {
		return cmp.Or(cmp.Compare(a.At.Port(), b.At.Port()), a.At.Compare(b.At), cmp.Compare(a.Unit, b.Unit))
	})
	binds = slices.Compact(binds)
	return binds[:min(len(binds), maxBinds)], nil
}

// collides reports whether the kernel would refuse b while l listens.
func collides(b hostreport.Bind, l netstate.Listener) bool {
	own := netstate.Listener{At: b.At, V6Only: b.V6Only}
	overlaps := l.Accepts(b.At.Addr().Unmap()) || own.Accepts(l.At.Addr().Unmap())
	return !l.UDP && l.At.Port() == b.At.Port() && overlaps
}

// takenPort reports the first port of the standby's units that another program has. The sockets of the yielding units
// do not count: those are the units' own socket units, and what their start would stop.
func takenPort(ctx context.Context, host Systemd, s Standby, yielding []string) (_ diag.Diagnostic, found bool) {
	if len(s.Binds) == 0 {
		return diag.Diagnostic{}, false
	}
	listeners, _ := host.Sockets() // without them nothing is known
	for _, b := range s.Binds {
		for _, l := range listeners {
			// mayOwn comes last, since it asks systemd.
			if lists(s.Items, b.Unit) && collides(b, l) && !mayOwn(ctx, host, yielding, l) {
				return diag.PortTaken(s.Name, b.Unit, l.At), true
			}
		}
	}
	return diag.Diagnostic{}, false
}

// mayOwn reports whether a socket belongs to one of the units, or that cannot be ruled out.
func mayOwn(ctx context.Context, host Systemd, units []string, l netstate.Listener) bool {
	return slices.ContainsFunc(units, func(unit string) bool {
		own, known, err := host.Listeners(ctx, unit)
		isSame := func(o netstate.Listener) bool { return !o.UDP && o.At.Port() == l.At.Port() }
		return err != nil || !known || slices.ContainsFunc(own, isSame)
	})
}
