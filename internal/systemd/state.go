package systemd

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	sd "github.com/coreos/go-systemd/v22/dbus"
	"github.com/godbus/dbus/v5"
)

// State is the state of a unit, in systemd's words. Of a running unit only Active and Restarts are set.
type State struct {
	Active   string  // active, reloading, inactive, failed, activating, deactivating, …
	Sub      string  // such as auto-restart
	Load     string  // loaded, not-found, masked, …
	Job      string  // start, stop, restart, …; "" if there is none
	Result   string  // why a service has ended: success, signal, exit-code, …
	Restarts uint32  // by Restart=, since the last start by a command
	Remains  Remains // of a unit that is Stopped
}

// Running reports whether the unit is active, as `systemctl is-active` does.
func (s State) Running() bool {
	return s.Active == "active" || s.Active == "reloading" || s.Active == "refreshing"
}

// Stopped reports whether the unit neither runs nor is about to, as systemd sees it. It may have left [Remains].
func (s State) Stopped() bool {
	return (s.Active == "inactive" || s.Active == "failed") && s.Job != "start" && s.Job != "restart"
}

// Unusable reports whether systemd cannot start the unit from its files.
func (s State) Unusable() bool { return s.Load != "" && s.Load != "loaded" }

// String completes "the unit is".
func (s State) String() string {
	switch {
	case s.Load == "not-found":
		return "not installed"
	case s.Load == "masked":
		return "masked"
	case s.Unusable():
		return "not loadable (" + s.Load + ")"
	case s.Result != "" && s.Result != "success":
		return s.Active + " (" + s.Result + ")"
	}
	return s.Active
}

func unitPath(unit string) dbus.ObjectPath {
	return managerPath + "/unit/" + dbus.ObjectPath(sd.PathBusEscape(unit))
}

// state reads the state of a unit. If it does not run, its state and its job come from one answer,
// because together they tell a restart from a stop.
func (c *conn) state(ctx context.Context, unit string) (s State, err error) {
	path, service := unitPath(unit), strings.HasSuffix(unit, ".service")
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
func (Host) State(ctx context.Context, unit string) (s State, err error) {
	err = retry(ctx, func(c *conn) (err error) {
		s, err = c.state(ctx, unit)
		return err
	})
	return s, err
}

// Watch calls report with the state of a unit, at once and after each change, until ctx is done. While
// systemd cannot be reached, it reports the error instead.
//
// A signal only causes the state to be read. Signals also show states that last for no time, such as
// "failed" just before an automatic restart.
func (Host) Watch(ctx context.Context, unit string, report func(State, error)) {
	for delay := reconnectDelay; ; delay = min(2*delay, time.Second) {
		err := attempt(ctx, func(c *conn) error {
			return c.watch(ctx, unit, func(s State) {
				delay = reconnectDelay
				report(s, nil)
			})
		})
		if ctx.Err() != nil {
			return
		}
		report(State{}, err)
		if !sleep(ctx, delay) {
			return
		}
	}
}

func (c *conn) watch(ctx context.Context, unit string, report func(State)) error {
	id, err := property[string](ctx, c, unitPath(unit), "Unit", "Id") // signals never use an alias
	if err != nil {
		return err
	}
	if err := c.subscribe(ctx, unitPath(id)); err != nil {
		return err
	}
	for last := (State{}); ; {
		s, err := c.state(ctx, unit)
		if err != nil {
			return err
		}
		if s != last {
			last = s
			report(s)
		}
		if now, err := property[string](ctx, c, unitPath(unit), "Unit", "Id"); err != nil || now != id {
			return cmp.Or(err, errors.New(unit+" has become another name for "+now))
		}
		if err := c.awaitChange(id, s); err != nil {
			return err
		}
	}
}

// awaitChange waits for a signal after which the unit's state may differ from known.
func (c *conn) awaitChange(id string, known State) error {
	for path := unitPath(id); ; {
		s, open := <-c.signals
		if isGone(s, open) {
			return errGone
		}
		switch s.Name {
		case manager + ".Reloading":
			if len(s.Body) > 0 && s.Body[0] == false { // the unit's files may have come or gone
				return nil
			}
		case manager + ".JobNew", manager + ".JobRemoved":
			if len(s.Body) > 2 && s.Body[2] == id {
				return nil
			}
		case properties + ".PropertiesChanged":
			if s.Path == path && !confirmsStop(s, known) {
				return nil
			}
		}
	}
}

// confirmsStop reports whether a signal says no more than that a stopped unit is stopped. systemd loads
// such a unit for each query and may signal that, so reading again would never end.
func confirmsStop(s *dbus.Signal, known State) bool {
	var (
		iface   string
		changed map[string]dbus.Variant
		others  []string
	)
	if !known.Stopped() || dbus.Store(s.Body, &iface, &changed, &others) != nil {
		return false
	}
	active, has := changed["ActiveState"]
	return !has || active.Value() == known.Active
}

// ShuttingDown reports whether systemd is shutting down or rebooting this host. It returns false if
// systemd does not respond within a second.
func (Host) ShuttingDown(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	var state string
	err := attempt(ctx, func(c *conn) (err error) {
		state, err = property[string](ctx, c, managerPath, "Manager", "SystemState")
		return err
	})
	return err == nil && state == "stopping" // systemctl(1), is-system-running
}
