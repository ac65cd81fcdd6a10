package systemd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	sd "github.com/coreos/go-systemd/v22/dbus"
	"github.com/godbus/dbus/v5"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// This file starts and stops units. systemd queues each request as a job, and signals its result. That result is not
// enough: a job is "done" also for a unit that has exited at once or has left processes behind, and another client can
// replace it. So the unit's state is read afterwards, and only that counts.
//
// A unit's triggers are the sockets, timers and the like that start it. Its members are the units that it stands for,
// such as the parts of a target.

// ShippedStopTimeout is the TimeoutStopSec= of vipd.service, which covers the hooks.
const ShippedStopTimeout = 2 * time.Minute

// Start starts a unit and waits for the job, and for those of its parts. It fails unless the unit runs afterwards. If ctx
// ends first, the job goes on.
func (Bus) Start(ctx context.Context, unit string) error {
	return explainDenial(unit, retry(ctx, func(c *conn) error {
		if err := c.subscribe(ctx); err != nil {
			return err
		}
		before, err := c.state(ctx, unit)
		if err != nil {
			return err
		}
		if before.Active == "failed" {
			c.resetStartLimit(ctx, cmp.Or(before.Part, unit))
		}
		if !before.Running() {
			c.restoreSockets(ctx, unit)
		}
		after, err := c.start(ctx, unit)
		if after.Result == "start-limit-hit" {
			c.resetStartLimit(ctx, cmp.Or(after.Part, unit))
			_, err = c.start(ctx, unit)
		}
		return err
	}))
}

// restoreSockets starts the enabled sockets of a unit, which its stop has stopped. The unit may work without them.
func (c *conn) restoreSockets(ctx context.Context, unit string) {
	r := &reader{conn: c}
	for _, name := range read[[]string](ctx, r, unit, "Unit", "TriggeredBy") {
		if strings.HasSuffix(name, ".socket") && read[string](ctx, r, name, "Unit", "UnitFileState") == "enabled" {
			_, _ = c.runJob(ctx, "StartUnit", name)
		}
	}
}

// start runs one start job, and returns the state that results from it.
func (c *conn) start(ctx context.Context, unit string) (State, error) {
	began := time.Now()
	result, err := c.runJob(ctx, "StartUnit", unit)
	if err != nil {
		return State{}, err
	}
	s, err := c.state(ctx, unit)
	for err == nil && s.Part != "" && s.Job != "" && wait.Sleep(ctx, reconnectDelay) { // a part may be ordered after its unit
		s, err = c.state(ctx, unit)
	}
	switch {
	case err != nil, s.Running():
		return s, err
	case ctx.Err() != nil:
		return s, ctx.Err()
	case s.Job == "start" || s.Job == "restart":
		if result == "done" || result == "canceled" { // somebody restarts it: wait for that job too
			return c.start(ctx, unit)
		}
	case result == "dependency":
		return s, refusal{errors.New("a unit that it requires has failed")}
	case result == "done" && s.Result == "success" && s.Part == "":
		return s, refusal{errors.New("it has ended at once, or one of its conditions does not hold")}
	}
	return s, refusal{errors.New(cmp.Or(lastWords(ctx, cmp.Or(s.Part, unit), began), "it is "+s.String()))}
}

// resetStartLimit makes systemd forget earlier starts, which would count against StartLimitBurst=. If it
// is refused, the start may still succeed.
func (c *conn) resetStartLimit(ctx context.Context, unit string) {
	c.manager().CallWithContext(ctx, manager+".ResetFailedUnit", 0, unit)
}

// Stop stops a unit with its members, and first its triggers, which would start it again. It leaves the units in spare
// alone. It fails unless all are stopped afterwards, without [Remains] or a disk in use. If ctx ends first, the job goes
// on. Without systemd no unit runs, so that is no error.
func (Bus) Stop(ctx context.Context, unit string, spare ...string) error {
	err := retry(ctx, func(c *conn) error {
		if err := c.subscribe(ctx); err != nil {
			return err
		}
		return c.stopWhole(ctx, unit, spare)
	})
	if errors.Is(err, ErrAbsent) {
		return nil
	}
	return err
}

// stopWhole stops the triggers of a unit, the unit, and then its members. spare grows by each unit on the way, which
// ends cycles.
func (c *conn) stopWhole(ctx context.Context, unit string, spare []string) error {
	r := &reader{conn: c}
	spare = append(slices.Clone(spare), unit)
	spared := func(name string) bool { return slices.Contains(spare, name) }
	for _, name := range slices.DeleteFunc(read[[]string](ctx, r, unit, "Unit", "TriggeredBy"), spared) {
		_ = c.stop(ctx, name) // the unit's own stop is what counts
	}
	if err := c.stop(ctx, unit); err != nil {
		return explainDenial(unit, err)
	}
	if err := c.awaitRelease(ctx, r.diskOf(ctx, unit)); err != nil {
		return err
	}
	for _, name := range slices.DeleteFunc(r.members(ctx, unit), spared) {
		if err := c.stopWhole(ctx, name, spare); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return r.err
}

// stop stops a unit without its members.
func (c *conn) stop(ctx context.Context, unit string) error {
	result := ""
	overdue := false
	for {
		s, err := c.ownState(ctx, unit)
		switch {
		case err != nil, s.Stopped() && s.Remains == Remains{}:
			return err
		case s.Stopped() && s.Remains.Command == "" && !overdue:
			// systemd does not signal the end of these processes. It forgets the time of the stop with the last one, so
			// only a state that is read after the wait counts.
			overdue = !c.isWindingDown(ctx, unit)
			if overdue || wait.Sleep(ctx, 2*reconnectDelay) {
				continue
			}
			fallthrough
		case s.Stopped():
			return refusal{s.Remains.Err(unit)}
		case result != "" && result != "done" && result != "canceled":
			return refusal{notStopped(unit, s)}
		case result != "" && !wait.Sleep(ctx, reconnectDelay): // somebody starts it again
			return ctx.Err()
		}
		c.thaw(ctx, unit)
		result, err = c.runJob(ctx, "StopUnit", unit)
		if isDenial(err) && s.Job == "stop" { // as for a part, which stops with its unit
			result = "done"
		} else if err != nil {
			return err
		}
	}
}

// notStopped describes a unit whose stop job has failed.
func notStopped(unit string, s State) error {
	if strings.HasSuffix(unit, ".mount") && s.Running() {
		return hint.New("it is still mounted",
			"on that host, end the processes that `fuser -vm \"$(systemctl show --value -p Where "+hint.Quote(unit)+
				")\"` lists; vipd then unmounts it")
	}
	return errors.New("it is " + s.String())
}

// isDenial reports whether polkit or the bus has refused a call.
func isDenial(err error) bool {
	return errorName(err) == "AccessDenied" || errorName(err) == "InteractiveAuthorizationRequired"
}

func explainDenial(unit string, err error) error {
	if isDenial(err) {
		return hint.Explain(err, "systemd does not allow it to vipd's user", "install examples/50-vipd.rules, and list "+unit+" in it")
	}
	return err
}

// deadlockInterval is how often a waiting stop job is examined.
const deadlockInterval = 50 * time.Millisecond

// runJob queues a job and returns its result, such as "done".
func (c *conn) runJob(ctx context.Context, method, unit string) (result string, err error) {
	var job dbus.ObjectPath
	if err := c.manager().CallWithContext(ctx, manager+"."+method, 0, unit, "replace").Store(&job); err != nil {
		return "", err
	}
	var examine <-chan time.Time
	if method == "StopUnit" {
		examine = time.Tick(deadlockInterval)
	}
	for {
		select {
		case s, open := <-c.signals:
			if isGone(s, open) {
				return "", errGone
			}
			if s.Name == manager+".JobRemoved" && len(s.Body) == 4 && s.Body[1] == job {
				result, _ = s.Body[3].(string)
				return result, nil
			}
		case <-examine:
			if c.waitsForThisProcess(ctx, job) { // the new job merges with the queued one, which then ignores its order
				examine = nil
				if err := c.manager().CallWithContext(ctx, manager+".StopUnit", 0, unit, "ignore-dependencies").Err; err != nil {
					return "", fmt.Errorf("stop it ahead of vipd: %w", err)
				}
			}
		}
	}
}

// waitsForThisProcess reports whether a job waits, directly or not, for a job of the unit in which this
// process runs. While that unit stops, it does so if the unit is After= the job's, or if the job's unit is
// a mount or a socket and the host shuts down. Then each would wait for the other.
func (c *conn) waitsForThisProcess(ctx context.Context, job dbus.ObjectPath) bool {
	var own dbus.ObjectPath
	if c.manager().CallWithContext(ctx, manager+".GetUnitByPID", 0, uint32(0)).Store(&own) != nil {
		return false
	}
	seen := map[dbus.ObjectPath]bool{job: true}
	for queue := []dbus.ObjectPath{job}; len(queue) > 0; queue = queue[1:] {
		var awaited []sd.JobStatus
		_ = c.bus.Object(busName, queue[0]).CallWithContext(ctx, busName+".Job.GetBefore", 0).Store(&awaited) // the job may have ended
		for _, j := range awaited {
			if j.UnitPath == own {
				return true
			}
			if !seen[j.JobPath] {
				seen[j.JobPath] = true
				queue = append(queue, j.JobPath)
			}
		}
	}
	return false
}
