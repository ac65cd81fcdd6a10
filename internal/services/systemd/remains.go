package systemd

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/godbus/dbus/v5"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// This file verifies the stop of a unit. That systemd calls it inactive or failed is no proof: a process can survive in
// its control group, and a stop command can fail before it has undone anything. Another host must not start the service
// in either case.

// Remains is what speaks against the stop of a unit that systemd calls inactive or failed.
type Remains struct {
	Command string // says which stop command has failed, and how
	Process uint32 // one that is left in the unit's control group
	Active  bool   // Unit has not stopped
	Unit    string // the member that the other fields are about; "" for the unit itself
	// HadProcesses says that the unit of Command runs as processes, unlike a one-shot service.
	HadProcesses bool
}

// HasEnded reports whether only a stop command has failed, and the unit's processes are gone all the same.
func (r Remains) HasEnded() bool { return r.HadProcesses && r.Process == 0 }

// Err describes the remains of a unit; nil if there are none.
func (r Remains) Err(unit string) error {
	switch member := r.Unit; {
	case r.Active:
		return hint.New(member+" still runs", "on that host, run `systemctl stop "+hint.Quote(member)+"`")
	case member != "":
		r.Unit = ""
		return fmt.Errorf("%s: %w", member, r.Err(member))
	case r.Process != 0:
		return hint.New(fmt.Sprintf("its process %d still runs", r.Process),
			"on that host, run `systemctl kill --signal=KILL "+hint.Quote(unit)+"`; if a process survives that, reboot the host")
	case r.Command != "":
		return hint.New(r.Command, "on that host, undo by hand what the unit has started, and then run `systemctl reset-failed "+hint.Quote(unit)+"`")
	}
	return nil
}

// processes returns those in the control group of a unit.
func (c *conn) processes(ctx context.Context, unit string) (pids []uint32, err error) {
	var processes []struct {
		Group string
		PID   uint32
		Line  string
	}
	err = c.manager().CallWithContext(ctx, manager+".GetUnitProcesses", 0, unit).Store(&processes)
	if err != nil && errorName(err) != "NoSuchUnit" { // systemd unloads no unit that has processes
		return nil, err
	}
	for _, p := range processes {
		pids = append(pids, p.PID)
	}
	return pids, nil
}

// remains examines a unit that is [State.Stopped].
func (c *conn) remains(ctx context.Context, unit string, s State) (r Remains, err error) {
	pids, err := c.processes(ctx, unit)
	if err != nil {
		return r, err
	}
	if len(pids) > 0 {
		r.Process = pids[0]
	}
	if kind := path.Ext(unit); s.Active != "failed" || (kind != ".service" && kind != ".socket") {
		return r, nil
	}
	run, err := c.lastRun(ctx, unit)
	r.Command = run.failedStop()
	r.HadProcesses = r.Command != "" && run.hasProcesses
	return r, err
}

// ResetFailed makes systemd forget that a unit has failed, and so how its stop commands have ended.
func (Bus) ResetFailed(ctx context.Context, unit string) error {
	return retry(ctx, func(c *conn) error {
		return c.manager().CallWithContext(ctx, manager+".ResetFailedUnit", 0, unit).Err
	})
}

// values holds the properties of a unit.
type values map[string]dbus.Variant

// values reads all properties of a unit, in one answer.
func (c *conn) values(ctx context.Context, unit string) (all values, err error) {
	err = c.bus.Object(busName, unitPath(unit)).CallWithContext(ctx, properties+".GetAll", 0, "").Store(&all)
	return all, err
}

// valueOf returns a property; the zero value if the unit's type lacks it.
func valueOf[T bool | string | int32 | uint64 | []command](all values, name string) (value T) {
	if v, has := all[name]; has {
		_ = v.Store(&value) // the types are part of systemd's stable interface
	}
	return value
}

// lastRun reads what systemd recalls of the last run of a failed service or socket.
func (c *conn) lastRun(ctx context.Context, unit string) (lastRun, error) {
	all, err := c.values(ctx, unit)
	number := func(name string) uint64 { return valueOf[uint64](all, name) }
	commands := func(name string) []command { return valueOf[[]command](all, name) }
	r := lastRun{
		result: valueOf[string](all, "Result"), timeout: all.stopTimeout(), stopKey: "ExecStop",
		start:     slices.Concat(commands("ExecStartPre"), commands("ExecStart")),
		wasActive: number("ActiveEnterTimestampMonotonic") >= number("InactiveExitTimestampMonotonic"),
	}
	if path.Ext(unit) == ".socket" {
		r.stopKey = "ExecStopPre"
	}
	r.hasProcesses = path.Ext(unit) == ".service" && valueOf[string](all, "Type") != "oneshot"
	r.stop = commands(r.stopKey)
	r.stopPost = commands("ExecStopPost")
	noMainProcess := valueOf[string](all, "Type") == "forking" && !valueOf[bool](all, "GuessMainPID") && valueOf[string](all, "PIDFile") == ""
	if noMainProcess && !valueOf[bool](all, "RemainAfterExit") && len(r.stop) == 1 {
		r.stop = nil // without a main process, as in Postfix, nothing tells its failure after a crash from a failed stop
	}
	code := valueOf[int32](all, "ExecMainCode")
	status := valueOf[int32](all, "ExecMainStatus")
	r.mainFailed = status != 0 && (code == exited || unix.Signal(status) != unix.SIGTERM)
	if !valueOf[bool](all, "RemainAfterExit") {
		r.mainEnded = number("ExecMainExitTimestampMonotonic")
	}
	if r.mainEnded != 0 && r.mainEnded <= number("ActiveExitTimestampMonotonic") && len(r.stopPost) == 0 {
		r.mainFailed = true // it has ended by itself
	}
	return r, err
}

// stopTimeout returns the unit's own limit for each step of its stop, in microseconds.
func (all values) stopTimeout() uint64 {
	return cmp.Or(valueOf[uint64](all, "TimeoutStopUSec"), valueOf[uint64](all, "TimeoutUSec"))
}

// isWindingDown reports whether the processes of a stopped unit may still end by themselves. They have the unit's own
// timeout for that, unless systemd has already waited for them.
func (c *conn) isWindingDown(ctx context.Context, unit string) bool {
	all, err := c.values(ctx, unit)
	var now unix.Timespec
	if err != nil || valueOf[string](all, "Result") == "timeout" || unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) != nil {
		return false
	}
	elapsed := uint64(now.Nano()/int64(time.Microsecond)) - valueOf[uint64](all, "InactiveEnterTimestampMonotonic") //nolint:gosec // the clock is not negative
	return elapsed < all.stopTimeout()
}
