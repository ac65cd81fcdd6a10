package systemd

import (
	"cmp"
	"context"
	"errors"
	"path"
	"time"

	sd "github.com/coreos/go-systemd/v22/dbus"
	"github.com/godbus/dbus/v5"

	"github.com/vipd/vipd/internal/wait"
)

// This file follows the state of a unit by systemd's signals, so that a failure is noticed at once and an idle daemon
// does not poll. Only the processes of a service with RemainAfterExit= are polled, since systemd says nothing when they
// end.

// Watch calls report with the state of a unit, at once and after each change, until ctx is done. While
// systemd cannot be reached, it reports the error instead.
//
// A signal only causes the state to be read. Signals also show states that last for no time, such as
// "failed" just before an automatic restart.
func (Bus) Watch(ctx context.Context, unit string, report func(State, error)) {
	var processes vitality
	for failures := 0; ; failures++ {
		err := attempt(ctx, func(c *conn) error {
			return c.watch(ctx, unit, &processes, func(s State) {
				failures = 0
				report(s, nil)
			})
		})
		if ctx.Err() != nil {
			return
		}
		report(State{}, err)
		if !wait.Sleep(ctx, wait.Backoff(failures, reconnectDelay, time.Second)) {
			return
		}
	}
}

// watch reports the changes of a unit until the connection fails.
func (c *conn) watch(ctx context.Context, unit string, processes *vitality, report func(State)) error {
	id, err := property[string](ctx, c, unitPath(unit), "Unit", "Id") // signals never use an alias
	if err != nil {
		return err
	}
	if err := c.subscribe(ctx); err != nil {
		return err
	}
	var last State
	for {
		v := c.survey()
		s := v.whole(ctx, id)
		s.Emptied = processes.emptied(ctx, &v.reader, id)
		if added, err := c.follow(ctx, v.own); cmp.Or(v.err, err) != nil {
			return cmp.Or(v.err, err)
		} else if added { // a signal may have been missed
			continue
		}
		if exited := s.exited(); last != (State{}) && ((exited && !last.exited()) || s.Restarts > last.Restarts) {
			s.Words = c.wordsBefore(ctx, cmp.Or(s.Part, id), exited && s.Restarts == 0)
		} else if exited || s.Restarts > 0 {
			s.Words = last.Words
		}
		if s != last {
			last = s
			report(s)
		}
		if now, err := property[string](ctx, c, unitPath(unit), "Unit", "Id"); err != nil || now != id {
			return cmp.Or(err, errors.New(unit+" has become another name for "+now))
		}
		if err := c.awaitChange(ctx, v.own, processes.next()); err != nil {
			return err
		}
	}
}

// awaitChange waits for due, or for a signal after which the state of a unit may differ from the known one.
func (c *conn) awaitChange(ctx context.Context, known map[string]State, due <-chan time.Time) error {
	for {
		select {
		case <-due:
			return nil
		case s, open := <-c.signals:
			if isGone(s, open) {
				return errGone
			}
			for id, state := range known {
				if c.changes(ctx, s, id, state) {
					return nil
				}
			}
		}
	}
}

// changes reports whether the state of a unit may differ from known after a signal.
func (c *conn) changes(ctx context.Context, s *dbus.Signal, id string, known State) bool {
	switch s.Name {
	case manager + ".Reloading":
		return len(s.Body) > 0 && s.Body[0] == false // the unit's files may have come or gone
	case manager + ".JobNew", manager + ".JobRemoved":
		return len(s.Body) > 2 && s.Body[2] == id
	case manager + ".UnitNew": // the only signal after mount(8) or swapon(8), if systemd had unloaded the unit
		concernsUnit := len(s.Body) > 0 && s.Body[0] == id
		return concernsUnit && IsMountUnit(id) && known.Stopped() && c.isLoadedAndActive(ctx, id)
	case properties + ".PropertiesChanged":
		return s.Path == unitPath(id) && !confirmsStop(s, known)
	}
	return false
}

// isLoadedAndActive asks without loading the unit, which would be signalled again.
func (c *conn) isLoadedAndActive(ctx context.Context, id string) bool {
	var found []sd.UnitStatus
	err := c.manager().CallWithContext(ctx, manager+".ListUnitsByPatterns", 0, []string{"active"}, []string{id}).Store(&found)
	return err == nil && len(found) > 0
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

const (
	// daemonAge is how long the processes of a service must have run to count as its daemon.
	daemonAge = 5 * time.Second
	// processInterval is how often they are looked for, since systemd does not signal their end.
	processInterval = time.Second
)

// vitality follows the processes of a service with RemainAfterExit=, which stays active without them.
type vitality struct {
	since time.Time // when it was first seen with processes; zero if it has none, and has had no daemon
	// daemon says that it has had processes for [daemonAge]. Shorter ones may have been its start commands.
	daemon bool
}

// emptied reports whether the service is active, and has lost its daemon.
func (p *vitality) emptied(ctx context.Context, r *reader, unit string) bool {
	remains := path.Ext(unit) == ".service" && read[bool](ctx, r, unit, "Service", "RemainAfterExit")
	if !remains || !(State{Active: read[string](ctx, r, unit, "Unit", "ActiveState")}).Running() {
		*p = vitality{}
		return false
	}
	pids, err := r.processes(ctx, unit)
	r.err = cmp.Or(r.err, err)
	if len(pids) > 0 {
		p.since = cmp.Or(p.since, time.Now())
		p.daemon = time.Since(p.since) >= daemonAge
	} else if !p.daemon {
		p.since = time.Time{}
	}
	return len(pids) == 0 && p.daemon
}

// next returns when to look again; nil if there is no need.
func (p *vitality) next() <-chan time.Time {
	if p.since.IsZero() {
		return nil
	}
	return time.After(processInterval)
}
