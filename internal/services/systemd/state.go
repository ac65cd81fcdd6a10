package systemd

import (
	"context"
	"strings"

	sd "github.com/coreos/go-systemd/v22/dbus"
	"github.com/godbus/dbus/v5"
)

// This file reads the present state of a unit. Running and stopped are not opposites: a unit that starts, restarts or
// stops is neither.

// State is the state of a unit, in systemd's words. Of a running unit only Active, Restarts, Words and Emptied are set.
type State struct {
	Active   string  // active, reloading, inactive, failed, activating, deactivating, …
	Sub      string  // such as auto-restart
	Load     string  // loaded, not-found, masked, …
	Job      string  // start, stop, restart, …; "" if there is none
	Result   string  // why a service has ended: success, signal, exit-code, …
	Restarts uint32  // by Restart=, since the last start by a command
	Remains  Remains // of a unit that is Stopped
	Disk     string  // the block device that a Stopped mount unit, or such a member, has not released
	Part     string  // the unit is active, and the other fields are those of this part, which does not run
	Words    string  // the last error line before the service failed by its exit code, or was restarted by Restart=; only [Bus.Watch] sets it
	Emptied  bool    // it is active, and its daemon has ended; only [Bus.Watch] can tell
}

// Running reports whether the unit is active, as `systemctl is-active` does.
func (s State) Running() bool {
	return s.Active == "active" || s.Active == "reloading" || s.Active == "refreshing"
}

// Starting reports whether systemd carries out a start of the unit, as opposed to waiting for its RestartSec=.
func (s State) Starting() bool {
	return s.Active == "activating" && s.Job != "" && s.Job != "stop" && !strings.HasPrefix(s.Sub, "auto-restart")
}

// Stopped reports whether the unit neither runs nor is about to, as systemd sees it. It may have left [Remains].
func (s State) Stopped() bool {
	return (s.Active == "inactive" || s.Active == "failed") && s.Job != "start" && s.Job != "restart"
}

// exited reports whether the service has failed by its exit code, in which case its journal may say why.
func (s State) exited() bool { return s.Active == "failed" && s.Result == "exit-code" }

// Unusable reports whether systemd cannot start the unit from its files.
func (s State) Unusable() bool { return s.Load != "" && s.Load != "loaded" }

// String completes "the unit is".
func (s State) String() string {
	switch part := s.Part; {
	case part != "":
		s.Part = ""
		return "active, but its part " + part + " is " + s.String()
	case s.Load == "not-found":
		return "not installed"
	case s.Load == "masked":
		return "masked"
	case s.Unusable():
		return "not loadable (" + s.Load + ")"
	case s.exited() && s.Words != "":
		return s.Active + ": " + s.Words
	case s.Result != "" && s.Result != "success":
		return s.Active + " (" + s.Result + ")"
	}
	return s.Active
}

func unitPath(unit string) dbus.ObjectPath {
	return managerPath + "/unit/" + dbus.ObjectPath(sd.PathBusEscape(unit))
}

// ownState reads the state of a unit without its members. If it does not run, its state and its job come from one answer,
// because together they tell a restart from a stop.
func (c *conn) ownState(ctx context.Context, unit string) (s State, err error) {
	path := unitPath(unit)
	service := strings.HasSuffix(unit, ".service")
	if s.Active, err = property[string](ctx, c, path, "Unit", "ActiveState"); err != nil {
		return s, err
	}
	if !s.Running() {
		var listed []sd.UnitStatus
		if err := c.manager().CallWithContext(ctx, manager+".ListUnitsByNames", 0, []string{unit}).Store(&listed); err != nil {
			return s, err
		}
		for _, u := range listed {
			s = State{Active: u.ActiveState, Sub: u.SubState, Load: u.LoadState, Job: u.JobType}
		}
	}
	if s.Running() {
		s = State{Active: s.Active}
	} else if service {
		if s.Result, err = property[string](ctx, c, path, "Service", "Result"); err != nil {
			return s, err
		}
	}
	if service {
		s.Restarts, err = property[uint32](ctx, c, path, "Service", "NRestarts")
	}
	if err == nil && s.Stopped() {
		s.Remains, err = c.remains(ctx, unit, s)
	}
	return s, err
}

// State returns the state of a unit.
func (Bus) State(ctx context.Context, unit string) (s State, err error) {
	err = retry(ctx, func(c *conn) (err error) {
		s, err = c.state(ctx, unit)
		return err
	})
	return s, err
}

// ShuttingDown reports whether systemd is shutting down or rebooting this host. It returns false if
// systemd does not respond within [BusyTimeout].
func (Bus) ShuttingDown(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, BusyTimeout)
	defer cancel()
	var state string
	err := attempt(ctx, func(c *conn) (err error) {
		state, err = property[string](ctx, c, managerPath, "Manager", "SystemState")
		return err
	})
	return err == nil && state == "stopping" // systemctl(1), is-system-running
}
