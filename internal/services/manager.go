package services

import (
	"context"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/services/ocf"
)

// This file has the state of a [Manager]; the other files have its operations.
//
// A unit here is any item of the list, also an OCF resource. A job is one start or stop of one unit, and only the
// goroutine that has the turn runs jobs. A follower watches a unit, and turns what it sees into a verdict, such as up,
// restarting or down.
//
// The invariant that other hosts rely on is that a unit's state is [dirty.MayRun] from before its start until its stop
// is verified. The mutex is never held during a job.

// Manager starts and stops the units of one group, one job at a time. It starts a unit only within
// [Manager.Start] and [Manager.Supervise], so the caller decides when units may run. Its methods are safe
// for concurrent use.
type Manager struct {
	host      Systemd
	resources *ocf.Set
	// owners is shared by the managers of all groups on this host.
	owners *Owners
	log    *zap.Logger
	turn   chan struct{} // semaphore: held during a series of jobs

	mu sync.Mutex
	// units is the present list, in the order of the start.
	units   []*unit
	removed []*unit // yet to be stopped, in the order of their start; they may depend on the listed ones
	// moved has the items that a reload has given to another group, whose manager looks after them.
	moved      []Service
	lenient    bool // see [Manager.RequireProof]
	restricted bool // Permit has been called
	// permitted names the items that may be started, since no other host is dirty for them. It counts only if
	// restricted is set.
	permitted []string
	halted    bool  // by StopAfter, until the next start
	through   *unit // the last that StartThrough has started, until the next series of jobs
	standby   bool  // the units must not run
	// unmanaged says that an operator has taken over the items on this host, so that none is stopped.
	unmanaged bool
	// managedAt is when that last ended; zero if it never began. A probe from before then proves nothing.
	managedAt time.Time
	// placed says that Start, Stop or Allow has been called. Before that, a unit that runs was not started by this
	// manager.
	placed bool
	abort  context.CancelFunc // ends the last start
	// restarts counts the reloads that have stopped items in order to start others.
	restarts int
	// closed says that [Manager.Run] has ended. No follower is created after that.
	closed bool
	// next is closed and replaced at each change, for the observers.
	next chan struct{}
	// work is closed and replaced when the manager's own loops are to look at the units again.
	work chan struct{}

	killed         []string          // the units that were killed, and have not run since; some may not be listed any more
	clientWarnings []diag.Diagnostic // the present result of [Manager.WatchClients]
}

// unit is the entry of an item in the list. Manager.mu guards its fields.
type unit struct {
	Service
	item       Item
	instance   *ocf.Instance // nil unless it is an OCF resource; never changed
	follower   *Follower     // replaced after each job, so that it knows no earlier state; nil until Run needs one
	started    bool          // its start was tried, and no stop since
	resumed    judge         // what the previous process has known of it, until it is followed
	job        Job           // the running or the last one
	stray      time.Time     // when it was last found running on this standby
	disturbed  time.Time     // when it was last seen not to be up
	heldUp     bool          // its stop has had to wait for a failed one, or for another manager
	restarting bool          // at the last change of its verdict
	freeze     freeze        // the findings of its liveness check
	// previous is the unit that was listed before it, on which it may depend.
	previous *unit
	failures int // of the stop, in a row
	// state is what this host reports about the unit to the others.
	state   dirty.State
	failure string  // why its last stop has failed
	remedy  string  // the hint for failure
	erased  failure // a failed stop command, which systemd has forgotten at a start
	// confirmed says that an operator has declared the failed stop as done. It lasts until the unit is started or seen
	// to start.
	confirmed    bool
	seenInactive bool // it was seen not to run since the confirmation
}

// NewManager returns the manager of the units in list. Call [Manager.Run] next.
func NewManager(host Systemd, resources *ocf.Set, list []Service, log *zap.Logger) *Manager {
	m := &Manager{
		host: host, resources: resources, owners: new(Owners), log: log, turn: make(chan struct{}, 1),
		next: make(chan struct{}), work: make(chan struct{}), abort: func() {},
	}
	m.inherit(list)
	return m
}

// Wake makes the manager and its observers look at the units again.
func (m *Manager) Wake() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.signal()
}

// signal wakes the manager's loops and the observers. The caller holds m.mu.
func (m *Manager) signal() {
	close(m.work)
	m.work = make(chan struct{})
	m.publish()
}

// woken returns a channel that is closed when the manager is to look at the units again.
func (m *Manager) woken() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.work
}

// publish tells only the observers of a change. The caller holds m.mu.
func (m *Manager) publish() {
	close(m.next)
	m.next = make(chan struct{})
}

// Changed returns a channel that is closed at the next change of a unit.
func (m *Manager) Changed() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.next
}

// Allow lets others start the units until the next [Manager.Stop].
func (m *Manager) Allow() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.standby = false
	m.halted = false
	m.placed = true
	for _, u := range m.units {
		u.stray = time.Time{}
	}
}

// Unmanage says whether an operator has taken over the listed items on this standby. Then the manager stops none of
// them, and still reports those that run.
func (m *Manager) Unmanage(unmanaged bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.unmanaged {
		m.managedAt = time.Now()
	}
	m.unmanaged = unmanaged
	m.signal()
}

// Unmanaged returns the last argument of [Manager.Unmanage].
func (m *Manager) Unmanaged() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.unmanaged
}

// has reports whether f is true for a listed unit.
func (m *Manager) has(f func(*unit) bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.ContainsFunc(m.units, f)
}

// verdictOf returns the verdict of u, for which it waits up to a second if u was not followed.
func (m *Manager) verdictOf(ctx context.Context, u *unit) Verdict {
	m.mu.Lock()
	f := m.follow(ctx, u)
	m.mu.Unlock()
	if f == nil {
		return Verdict{}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return f.Await(ctx)
}

// follow returns the follower of u, or nil if nobody would close one. The caller holds m.mu.
func (m *Manager) follow(ctx context.Context, u *unit) *Follower {
	if u.follower == nil && !m.closed && (slices.Contains(m.units, u) || slices.Contains(m.removed, u)) {
		u.follower = followFrom(context.WithoutCancel(ctx), m.host, u.item, u.Service, u.resumed, func() { m.noteChange(u) })
		u.resumed = judge{}
	}
	return u.follower
}

// noteChange is called by the follower of u after each change of its verdict.
func (m *Manager) noteChange(u *unit) {
	m.mu.Lock()
	u.observe()
	v := u.verdict()
	restarts := u.started && v.Phase == Restarting && !u.restarting
	if u.restarting || v.Phase != Up {
		u.disturbed = time.Now()
	}
	u.restarting = v.Phase == Restarting
	name := u.Unit
	if v.Phase == Up && !u.job.Running && u.failure == "" { // also if an operator has started it
		m.forgetKill(name)
	}
	m.mu.Unlock()
	if restarts {
		events.UnitRestarting.Info(m.log, zap.String("unit", name), zap.String("reason", v.Reason))
	}
	m.Wake()
}

// unfollow ends the follower of u. It does not wait, because the follower may be waiting for Manager.mu.
func (u *unit) unfollow() {
	if u.follower != nil {
		u.follower.cancel()
		u.follower = nil
	}
}

func (u *unit) verdict() Verdict {
	if u.follower == nil {
		return Verdict{}
	}
	return u.follower.Verdict()
}

// isDue reports whether a holder has yet to start u.
func (u *unit) isDue() bool { return !u.started || u.verdict().Phase == Abandoned }
