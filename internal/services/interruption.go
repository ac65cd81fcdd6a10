package services

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/wait"
)

// This file finds the times in which a holder's clients are refused although no item has failed: a server that systemd
// calls active has not opened its port yet, or the server restarts. The result goes into the status and the history of
// downtime. An interruption stops nothing, and moves no VIP.

// Cause says why the items do not serve.
type Cause int

// The causes.
const (
	Uninterrupted Cause = iota
	ByStart             // the items have been started, and do not listen yet
	ByRestart           // systemd or an operator restarts a unit
	ByReload            // a reload has stopped items in order to start others, or the same ones at a new place
)

// Interruption is a time in which the items do not serve. The zero value means that they serve, as far as is known.
type Interruption struct {
	Cause Cause
	Since time.Time
}

const (
	// ListenTimeout is how long after their start the items are expected to open their port. A port that stays closed
	// for longer may not be theirs any more.
	ListenTimeout = 2 * time.Minute
	// The pause between two looks at the port doubles from firstPortLook up to slowestPortLook.
	firstPortLook   = 5 * time.Millisecond
	slowestPortLook = 200 * time.Millisecond
)

// Interruptions follows the interruptions of one group's items. Its methods are safe for concurrent use.
type Interruptions struct {
	Units *Manager
	// Found returns the ports on which the items were last seen to accept clients, or none.
	Found func() []uint16
	// Report is called with each new interruption, and with the zero value at its end.
	Report func(Interruption)

	mu      sync.Mutex
	present Interruption
	// learned is the last result of Found that had a port. It outlasts a stop of the items.
	learned []uint16
}

// Present returns the interruption that lasts, or the zero value.
func (w *Interruptions) Present() Interruption {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.present
}

// NoteStart says that the items have just been started. Call it before anything can report them as up, so that no
// moment of service precedes the wait for their port. It does not block.
func (w *Interruptions) NoteStart() {
	if w.expect().main != 0 {
		w.set(ByStart)
	}
}

// Run follows the items while this host serves, until ctx is done.
func (w *Interruptions) Run(ctx context.Context) {
	defer w.expect() // learns the ports for the next start
	defer w.set(Uninterrupted)
	reloads := w.Units.restartingReloads()
	cause := w.Present().Cause
	for ctx.Err() == nil {
		// The channel is taken before the units are read, so that no change in between is missed.
		changed := w.Units.Changed()
		// A reload is tested first, so that it is the cause even if systemd restarts a unit at the same time.
		if now := w.Units.restartingReloads(); now != reloads {
			reloads = now
			cause = ByReload
		} else if cause == Uninterrupted && w.Units.has(isRestarting) {
			cause = ByRestart
		}
		if cause != Uninterrupted {
			cause = w.follow(ctx, cause, reloads)
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// follow reports an interruption whenever the port is closed, until all items are up and listen. It returns early, with
// the same cause, if a further reload restarts items.
func (w *Interruptions) follow(ctx context.Context, cause Cause, reloads int) Cause {
	upSince := time.Now()
	for looks := 0; ctx.Err() == nil && w.Units.restartingReloads() == reloads; looks++ {
		// The items are examined before the port. In the other order, a port that closes between the two questions
		// could be taken for that of items that are up again.
		up := w.Units.AreUp()
		listens, known := w.Units.listensAt(ctx, w.expect())
		if !up {
			upSince = time.Now()
		}
		overdue := time.Since(upSince) > ListenTimeout
		if overdue {
			w.forgetPorts()
		}
		if up && (listens || !known || overdue) {
			w.set(Uninterrupted)
			return Uninterrupted
		}
		// Without a port, only a stop that vipd itself has ordered is known to interrupt the service.
		if (known && !listens) || (!known && cause == ByReload) {
			w.set(cause)
		} else {
			w.set(Uninterrupted)
		}
		wait.Sleep(ctx, wait.Backoff(looks, firstPortLook, slowestPortLook))
	}
	return cause
}

// set begins or ends an interruption. An interruption that lasts keeps its first cause.
func (w *Interruptions) set(cause Cause) {
	w.mu.Lock()
	if (cause == Uninterrupted) == (w.present.Cause == Uninterrupted) {
		w.mu.Unlock()
		return
	}
	next := Interruption{}
	if cause != Uninterrupted {
		next = Interruption{Cause: cause, Since: time.Now()}
	}
	w.present = next
	w.mu.Unlock()
	w.Report(next)
}

// expectation says by which sockets the items are known to serve again.
type expectation struct {
	main uint16   // the TCP port of the key liveness, or else the first of last; 0 if none is known
	last []uint16 // on which they have served before
}

// isMetBy reports whether a socket shows that the items serve. A server may open a port for its management long before
// the main one. But it may also have left the main port, which a web port or one that it did not have before suggests.
func (e expectation) isMetBy(l netstate.Listener) bool {
	port := l.At.Port()
	isPrivate := port >= netstate.FirstEphemeralPort || (l.At.Addr().IsLoopback() && len(e.last) > 0)
	cameWithMain := slices.Contains(e.last, e.main) && slices.Contains(e.last, port) && !netstate.IsWebPort(port)
	return !l.UDP && (port == e.main || (!isPrivate && !cameWithMain))
}

func (w *Interruptions) expect() expectation {
	// After a reload has removed the last item, no item will ever listen at the learned ports.
	if w.Units.listsNothing() {
		w.forgetPorts()
		return expectation{}
	}
	e := expectation{main: w.Units.livenessPort()}
	found := w.Found()
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(found) > 0 {
		w.learned = found
	}
	e.last = w.learned
	if e.main == 0 && len(e.last) > 0 {
		e.main = e.last[0]
	}
	return e
}

func (w *Interruptions) forgetPorts() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.learned = nil
}

// isRestarting reports whether a unit that vipd has started is on its way back. The caller holds Manager.mu.
func isRestarting(u *unit) bool {
	phase := u.verdict().Phase
	return u.started && (phase == Restarting || phase == Abandoned)
}

// restartingReloads counts the reloads that have stopped items in order to start others.
func (m *Manager) restartingReloads() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.restarts
}

// AreUp reports whether all listed items run, and no removed one is left.
func (m *Manager) AreUp() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	isOut := func(u *unit) bool { return !u.started || u.job.Running || u.verdict().Phase != Up }
	return len(m.removed) == 0 && !slices.ContainsFunc(m.units, isOut)
}

func (m *Manager) listsNothing() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.units) == 0
}

// livenessPort returns the port of the first item with the key liveness, or 0.
func (m *Manager) livenessPort() uint16 {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.units {
		if u.Liveness.IsValid() {
			return u.Liveness.Port()
		}
	}
	return 0
}

// listensAt reports whether an item listens as expected. known is false if such a listener is neither seen nor ruled
// out.
func (m *Manager) listensAt(ctx context.Context, e expectation) (listens, known bool) {
	if e.main == 0 {
		return false, false
	}
	m.mu.Lock()
	var items []Service
	for _, u := range slices.Concat(m.units, m.removed) {
		items = append(items, u.Service)
	}
	m.mu.Unlock()
	listeners, complete := listenersOf(ctx, m.host, items)
	listens = slices.ContainsFunc(listeners, e.isMetBy)
	return listens, listens || complete
}
