package simulate

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
)

const hookTimeout = 10 * time.Second

// The states in the events of the prepare and the fence script.
const (
	prepare = "PREPARE"
	fence   = "FENCE"
)

// hookFault says what is wrong with a script of a host.
type hookFault struct {
	fails atomic.Bool
	slow  atomic.Int64 // the longest delay, in nanoseconds
	hangs atomic.Int64 // a fixed delay, in nanoseconds
}

func (t *hookFault) end() {
	t.fails.Store(false)
	t.slow.Store(0)
}

// scripts holds the fault of each script of one host.
type scripts struct {
	notify, prepare, fence hookFault
	startFails             atomic.Bool // only the MASTER hook fails
	device                 bmc
}

func (s *scripts) faultOf(state string) *hookFault {
	switch state {
	case prepare:
		return &s.prepare
	case fence:
		return &s.fence
	}
	return &s.notify
}

func (s *scripts) heal() {
	s.notify.end()
	s.prepare.end()
	s.fence.end()
	s.device.heal()
}

// script is the history of the scripts in one process of a daemon. world.mu guards all fields.
type script struct {
	running string
	last    string    // the last role that notify was told and that has ended, well or badly
	term    uint64    // of the last MASTER
	since   time.Time // when the last MASTER began
	byHand  time.Time // when an operator last stopped the service
	up      bool      // the last notify was MASTER and succeeded
	failed  bool      // the last notify failed
	warm    bool      // prepare has run since the last notify

	// The next notify need not follow from the last: the agent has run without hooks, or runs on after STOP.
	detached bool
}

// hasStarted reports whether a MASTER hook has begun.
func (s *script) hasStarted() bool { return !s.since.IsZero() }

// down reports whether the service is certainly stopped: the last notify was to stop the service,
// and has succeeded.
func (s *script) down() bool {
	return s.last != string(agent.Master) && !s.failed && (s.running == "" || s.running == fence || s.running == prepare)
}

// execute runs in place of each script.
func (d *vipd) execute(ctx context.Context, e hooks.Event) error {
	d.process.pass()
	if e.Agent != nil && e.State != fence {
		return d.runAgent(ctx, e)
	}
	h := d.host
	fault := h.scripts.faultOf(e.State)
	stop, orders := e.State == string(agent.Stop), d.agent.State().Orders
	removed := endsGroup(e) // then its probe port is closed
	h.world.checkProbe(d, e.State, !removed && d.session.Answering())
	if e.State == fence {
		d.checkFence(e)
		d.checkPeerFence()
	}
	h.world.hookBegins(d, e)
	if removed || stop && orders.Resume || h.machine().onlyHooks.Load() != nil || len(d.settings.Load().Hooks.Notify) == 0 {
		d.detachHooks()
	}
	took := h.world.random.upTo(5*time.Millisecond) + h.world.random.upTo(time.Duration(fault.slow.Load())) + time.Duration(fault.hangs.Load())
	if stop && h.stopTime > 0 {
		took += h.world.random.upTo(h.stopTime)
	}
	ignored := h.settings.Hooks.IgnoreFailure && fault == &h.scripts.notify // such a script works, and always exits with 1
	if ignored {
		took = min(took, hookTimeout/2)
	}
	select {
	case <-time.After(took):
	case <-ctx.Done():
	}
	d.process.pass()
	h.world.checkProbe(d, e.State, !removed && d.session.Answering())
	err := context.Cause(ctx)
	if err == nil && (fault.fails.Load() || e.State == string(agent.Master) && h.scripts.startFails.Load()) && !ignored {
		err = errors.New("exit status 1")
	}
	if err == nil && e.Agent != nil {
		err = d.runAgent(ctx, e)
	} else if err == nil && e.State == fence && !h.reachesDevice(e.OldHolder) {
		err = errors.New("exit status 1")
	}
	if err == nil && e.State == fence && !d.process.dead.Load() {
		err = d.requestFence(ctx, e.OldHolder)
	}
	if h.world.hookEnds(d, e, err); err == nil && ignored {
		return errors.New("exit status 1")
	}
	return err
}

// endsGroup reports whether e is the STOP of a group that has failed or left the file.
func endsGroup(e hooks.Event) bool {
	return e.State == string(agent.Stop) && strings.HasPrefix(e.Reason, "the group has ")
}

func (d *vipd) detachHooks() {
	d.host.world.mu.Lock()
	defer d.host.world.mu.Unlock()
	d.script.detached = true
}

func (w *world) named(name string) *host {
	for _, h := range w.hosts {
		if h.name == name {
			return h
		}
	}
	return nil
}
