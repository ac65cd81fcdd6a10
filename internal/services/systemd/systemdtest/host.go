// Package systemdtest is a working model of systemd's units and jobs, for tests on virtual time. The
// tests in test/lab run the same situations against the real one.
package systemdtest

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/services/systemd"
)

// Step is how long a unit takes to start or to stop, and RestartDelay is its RestartSec=.
const (
	Step         = 10 * time.Millisecond
	RestartDelay = 100 * time.Millisecond
)

// Host is the systemd of one host, on which every unit exists. Its zero value is ready for use.
type Host struct {
	mu       sync.Mutex
	units    map[string]*unit
	next     chan struct{} // closed at the next change
	away     int           // re-executions in progress
	upgrades int
	stopping bool
	queue    queue
}

type unit struct {
	state  systemd.State
	course int // counts the courses of states; a later one replaces an earlier one
	broken bool
	hangs  bool // until its process ends
	slow   time.Duration
	leaves systemd.Remains // at each stop

	define      func(*systemd.Definition)
	needs       systemd.Needs
	disabled    bool
	listeners   []netstate.Listener // while it runs
	listensFrom time.Time           // before that time, it has none of them
}

func (h *Host) unit(name string) *unit {
	if h.units == nil {
		h.units = make(map[string]*unit)
	}
	if h.units[name] == nil {
		h.units[name] = &unit{state: systemd.State{Active: "inactive", Load: "loaded"}}
	}
	return h.units[name]
}

// change calls f under the lock, and wakes the observers.
func (h *Host) change(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
	if h.next != nil {
		close(h.next)
		h.next = nil
	}
}

// look returns the state of a unit, whether systemd answers, and a channel for the next change.
func (h *Host) look(name string) (systemd.State, bool, <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.next == nil {
		h.next = make(chan struct{})
	}
	return h.unit(name).state, h.away == 0, h.next
}

// stage is a state of a unit, and how long it lasts.
type stage struct {
	active, job string
	lasts       time.Duration
}

// follow takes u through stages, unless a later call replaces them. The caller is within change.
func (h *Host) follow(u *unit, stages ...stage) {
	u.course++
	u.hangs = false
	s := stages[0]
	course := u.course
	u.state.Active = s.active
	u.state.Job = s.job
	if s.active == "active" && u.broken {
		u.state.Active = "failed"
	}
	u.state.Remains = systemd.Remains{}
	if s == stopped && u.leaves != u.state.Remains {
		u.state.Active = "failed"
		u.state.Remains = u.leaves
	}
	if len(stages) == 1 {
		return
	}
	time.AfterFunc(s.lasts+u.slow, func() {
		h.change(func() {
			if u.course == course {
				h.follow(u, stages[1:]...)
			}
		})
	})
}

//nolint:gochecknoglobals // never changed
var (
	running  = stage{active: "active"}
	stopped  = stage{active: "inactive"}
	starting = stage{"activating", "start", Step}
	stopping = stage{"deactivating", "stop", Step}
)

// Queue queues a start or a stop, as `systemctl --no-block` does.
func (h *Host) Queue(name string, start bool) {
	h.change(func() {
		switch u := h.unit(name); {
		case start && !u.state.Running() && u.state.Job != "start" && u.state.Job != "restart":
			u.state.Restarts = 0
			h.follow(u, starting, running)
		case !start && u.hangs && u.state.Running():
			h.follow(u, stage{"deactivating", "stop", StopTimeout}, stopped)
		case !start && !u.state.Stopped() && u.state.Job != "stop":
			h.follow(u, stopping, stopped)
		}
	})
}

// await waits until systemd answers and the unit has no job.
func (h *Host) await(ctx context.Context, name string, idle bool) (systemd.State, error) {
	for {
		s, answers, changed := h.look(name)
		if answers && (!idle || s.Job == "") {
			return s, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return s, context.Cause(ctx)
		}
	}
}

// State returns the state of a unit.
func (h *Host) State(ctx context.Context, name string) (systemd.State, error) {
	return h.await(ctx, name, false)
}

// Start starts a unit and waits for the job.
func (h *Host) Start(ctx context.Context, name string) error {
	h.Queue(name, true)
	s, err := h.await(ctx, name, true)
	if err == nil && !s.Running() {
		return errors.New("it is " + s.String())
	}
	return err
}

// Stop stops a unit and waits until it is stopped.
func (h *Host) Stop(ctx context.Context, name string, _ ...string) error {
	for {
		h.Queue(name, false)
		if s, err := h.await(ctx, name, true); err != nil || s.Stopped() {
			return cmp.Or(err, s.Remains.Err(name))
		}
	}
}

// Watch reports the state of a unit until ctx is done.
func (h *Host) Watch(ctx context.Context, name string, report func(systemd.State, error)) {
	for ctx.Err() == nil {
		s, answers, changed := h.look(name)
		if answers {
			report(s, nil)
		} else {
			report(systemd.State{}, errors.New("systemd has closed the connection"))
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// ShuttingDown reports whether [Host.ShutDown] was called.
func (h *Host) ShuttingDown(context.Context) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.stopping
}

// Upgrading reports whether a [Host.Upgrade] is in progress.
func (h *Host) Upgrading() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.upgrades > 0
}

// Peek returns the state of a unit, even while systemd does not answer.
func (h *Host) Peek(name string) systemd.State {
	s, _, _ := h.look(name)
	return s
}
