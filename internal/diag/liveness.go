package diag

import (
	"net/netip"
	"strconv"
	"strings"
)

// The codes for the units with the key liveness. Their subject is the unit.
var (
	ServiceFull = declare("service_full",
		"a unit with `liveness` has left a client waiting for over a second, as when it has no free worker")
	LivenessPortUnused = declare("liveness_port_unused",
		"a unit does not listen where its `liveness` says")
	UnitKilled = declare("unit_killed",
		"vipd has killed a unit, and it has not run on that host since")
	UnitFrozenAgain = declare("unit_frozen_again",
		"a unit is suspended soon after another host has killed it, so vipd leaves it alone")
)

// Full says that clients wait for a unit at a port.
func Full(unit string, port uint16) Diagnostic {
	return Diagnostic{
		ServiceFull, Warning, unit, unit + " is full or stuck: clients wait at port " + strconv.Itoa(int(port)),
		"vipd leaves it running; raise its limit of connections or look at its backends, and restart it if it serves nobody",
	}
}

// LivenessMisplaced says that a unit listens only at other addresses than that of its key, or at none.
func LivenessMisplaced(unit string, key netip.AddrPort, at []string) Diagnostic {
	d := Diagnostic{
		LivenessPortUnused, Warning, unit, "the key liveness of " + unit + " names " + key.String() + ", but the unit listens on ",
		"correct liveness in services on all hosts, and run `vipd reload`",
	}
	if len(at) == 0 {
		d.Text += "no TCP port"
		d.Hint = "unless it is still starting, " + d.Hint
		return d
	}
	d.Text += firstOf(at)
	return d
}

// firstOf lists the first few of some addresses.
func firstOf(at []string) string {
	if len(at) > 3 {
		at = append(at[:3:3], "…")
	}
	return strings.Join(at, ", ")
}

// Killed says that nothing shows yet that a killed unit can start again.
func Killed(unit string) Diagnostic {
	return Diagnostic{
		UnitKilled, Warning, unit, unit + " was killed, and has not started there since",
		"remove any socket or lock file that it has left on that host; then test it by moving the VIP there with `vipd transfer`",
	}
}

// FrozenAgain says that a unit is frozen on the holder, as it was on the host that has killed it.
func FrozenAgain(unit, other string) Diagnostic {
	return Diagnostic{
		UnitFrozenAgain, Critical, unit,
		unit + " is suspended, as it just was on " + other + ", so vipd leaves it here for now",
		"find what stops it; `vipd resume " + other + "` lets vipd kill it and move the VIP",
	}
}
