package route

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
)

// Manager keeps the routes and rules of one group in the kernel between Install and Remove. Its methods
// may be called from any goroutine.
type Manager struct {
	instance string
	log      *zap.Logger
	recheck  atomic.Bool
	status   atomic.Pointer[Status]

	mu        sync.Mutex
	set       Set
	clean     bool             // nothing of this instance is in the kernel
	journaled bool             // the journal lists set
	maintains bool             // see Maintain
	watching  *os.File         // see watch; nil unless entries are installed
	results   map[string]error // of the last attempt to add each entry, by name
}

// Status is the state of a group's routes and rules on this host, in the order of the configuration.
type Status struct {
	Routes, Rules []State
	Diagnostics   []diag.Diagnostic // failures that do not make the host unhealthy
}

// State is the state of one route or rule.
type State struct {
	Text      string
	Installed bool
	Error     string // why the last attempt to add it failed
}

// NewManager returns a Manager for the instance with this control socket. It does not touch the kernel; the
// first Remove also removes what an earlier process left.
func NewManager(instance string, set Set, log *zap.Logger) *Manager {
	m := &Manager{instance: instance, set: set, log: log}
	m.publish(nil)
	return m
}

// Status returns the result of the last call, without waiting for the kernel.
func (m *Manager) Status() Status { return *m.status.Load() }

// Recheck notes that addresses may have changed, after which the next Install looks more closely.
func (m *Manager) Recheck() { m.recheck.Store(true) }

// Install adds the entries that are missing. Call it after the VIPs are bound, and repeat it to repair
// drift. It tries all entries, and returns the first failure of one without no_track.
func (m *Manager) Install() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.set.Empty() {
		return nil
	}
	k, err := openKernel()
	if err != nil {
		return err
	}
	defer k.Close()
	m.watch()
	entries := m.set.entries()
	m.clean = false
	if !m.journaled {
		m.journaled = true // one attempt: a full /run must not cause an outage
		if err := writeJournal(m.instance, entries); err != nil {
			m.log.Warn("cannot record the routes; after a crash only those still in the configuration will be removed", zap.Error(err))
		}
	}
	if m.recheck.Swap(false) && m.results != nil && k.dropSourceless(m.set.Routes) != nil {
		m.Recheck()
	}
	before := m.results
	m.results = make(map[string]error, len(entries))
	for _, e := range entries {
		if failure := m.add(k, e, before); err == nil && !e.isOptional() {
			err = failure
		}
	}
	m.publish(nil)
	return err
}

// FailureBeyond returns the first failure in the last Install of an entry without no_track that known lacks.
func (m *Manager) FailureBeyond(known Set) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range missingFrom(known.entries(), m.set.entries()) {
		if err := m.results[name(e)]; err != nil && !e.isOptional() {
			return err
		}
	}
	return nil
}

// add adds one entry, and logs what has changed since the results before.
func (m *Manager) add(k *kernel, e entry, before map[string]error) error {
	added, err := e.add(k)
	if err != nil {
		err = fmt.Errorf("add the %s: %w", name(e), err)
	}
	m.results[name(e)] = err
	switch last, tried := before[name(e)]; {
	case err != nil && last == nil && e.isOptional():
		m.log.Warn("cannot add an optional route or rule", zap.Error(err), zap.String("hint", hint.Of(err)))
	case added && tried && last == nil:
		m.logRestored(e)
	}
	return err
}

func (m *Manager) logRestored(e entry) {
	m.log.Warn("a route or rule was missing and has been restored", zap.String(e.noun(), e.String()))
}

// Remove deletes all entries. A failure must not delay a failover, so Remove only reports it in the log and
// in the status; the next call tries again.
func (m *Manager) Remove() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unwatch()
	if m.clean {
		return
	}
	err := Clear(m.instance, m.set)
	if err != nil {
		m.log.Warn("cannot remove the routes and rules", zap.Error(err))
	}
	m.clean = err == nil
	m.journaled = false
	m.results = nil
	m.publish(err)
}

// Change replaces the configuration, and deletes the entries that next lacks. Install adds the new ones.
func (m *Manager) Change(next Set) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.clean {
		if err := remove(missingFrom(next.entries(), m.set.entries())); err != nil {
			return err
		}
	}
	m.set = next
	m.journaled = false
	m.publish(nil)
	return nil
}

// publish updates the status. leftover is why entries could not be removed.
func (m *Manager) publish(leftover error) {
	var s Status
	state := func(e entry) State {
		err, tried := m.results[name(e)]
		if err != nil && e.isOptional() {
			s.Diagnostics = append(s.Diagnostics, diag.RouteFailed(e.String(), err.Error(), hint.Of(err)))
		}
		return State{Text: e.String(), Installed: tried && err == nil, Error: hint.Text(err)}
	}
	for _, r := range m.set.Routes {
		s.Routes = append(s.Routes, state(r))
	}
	for _, r := range m.set.Rules {
		s.Rules = append(s.Rules, state(r))
	}
	if leftover != nil {
		s.Diagnostics = append(s.Diagnostics, diag.RoutesNotRemoved(leftover.Error(), hint.Of(leftover)))
	}
	m.status.Store(&s)
}

// Failure is why routes or rules could not be added although the VIPs are bound.
type Failure struct{ Err error }

// Error returns the text of Err.
func (f Failure) Error() string { return f.Err.Error() }

// Unwrap returns Err.
func (f Failure) Unwrap() error { return f.Err }

// AddressesBound tells the agent that clients may reach the VIPs nonetheless.
func (Failure) AddressesBound() {}
