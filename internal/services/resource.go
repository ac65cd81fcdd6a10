package services

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/ocf"
	"github.com/vipd/vipd/internal/systemd"
)

// Of returns the item of an OCF resource. Nothing restarts it; the other timeouts limit its absence during a package upgrade.
func Of(r *ocf.Resource) Service {
	s := Default(r.Name)
	s.OCF, s.RestartTimeout = r, 0
	return s
}

// same reports whether two items differ at most in their timeouts.
func (s Service) same(other Service) bool { return s.Unit == other.Unit && s.OCF.Same(other.OCF) }

// resource presents an OCF resource as a unit of systemd.
type resource struct {
	Systemd
	instance *ocf.Instance
}

func (r resource) Start(ctx context.Context, _ string) error { return r.instance.Start(ctx) }

func (r resource) Stop(ctx context.Context, _ string) error { return r.instance.Stop(ctx) }

func (r resource) State(context.Context, string) (systemd.State, error) {
	return stateOf(r.instance.Status())
}

func (r resource) Watch(ctx context.Context, _ string, report func(systemd.State, error)) {
	r.instance.Watch(ctx, func(s ocf.Status) { report(stateOf(s)) })
}

func stateOf(s ocf.Status) (systemd.State, error) {
	// For systemd, a failed unit is stopped.
	words := map[ocf.Phase]string{ocf.Starting: "activating", ocf.Running: "active", ocf.Failed: "faulty", ocf.Stopped: "inactive"}
	state := systemd.State{Active: words[s.Phase]}
	if s.Err != nil && s.Phase != ocf.Running {
		state.Result = s.Err.Error()
	}
	return state, s.Silence
}

// hostOf returns what runs u.
func (m *Manager) hostOf(u *unit) Systemd {
	if u.instance != nil {
		return resource{m.host, u.instance}
	}
	return m.host
}

// newUnit returns the unit of an item.
func (m *Manager) newUnit(s Service) *unit {
	u := &unit{Service: s}
	if s.OCF != nil {
		u.instance = m.resources.Instance(s.OCF)
		if status := u.instance.Status(); status.Owed {
			u.state, u.failure = dirty.MayRun, status.Failure
		}
	}
	return u
}

// keepResources makes the set forget the resources that are neither listed nor to be stopped. The caller holds m.mu.
func (m *Manager) keepResources() {
	var kept []*ocf.Instance
	for _, u := range slices.Concat(m.units, m.removed) {
		if u.instance != nil && !slices.Contains(kept, u.instance) && !m.isAlsoRemoved(u) {
			kept = append(kept, u.instance)
		}
	}
	m.resources.Keep(kept)
}

// isAlsoRemoved reports whether u is listed, and has to be stopped in its former place first. The caller holds m.mu.
func (m *Manager) isAlsoRemoved(u *unit) bool {
	return !slices.Contains(m.removed, u) && slices.ContainsFunc(m.removed, func(old *unit) bool { return old.same(u.Service) })
}

// obstacle returns why the agent of u cannot run it on this host, or nil. first says that no item starts before u.
func (u *unit) obstacle(first bool) error {
	if u.instance == nil {
		return nil
	}
	if s := u.instance.Status(); s.Unusable && (first || !s.Missing) {
		return diag.Unusable(u.Unit, "cannot run: "+s.Err.Error(), hint.Of(s.Err)).Err()
	}
	return nil
}

// degradation returns a diagnostic if u is a resource that runs degraded.
func (u *unit) degradation() []diag.Diagnostic {
	if u.instance != nil {
		if s := u.instance.Status(); s.Phase == ocf.Running && s.Err != nil {
			return []diag.Diagnostic{diag.ResourceDegraded(u.Unit, fmt.Sprint(s.Err))}
		}
	}
	return nil
}

// retryDelay returns the pause after a failed stop in the background. It grows for agents, whose stop may be drastic.
func (m *Manager) retryDelay() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	factor := 1
	for _, u := range slices.Concat(m.removed, m.units) {
		if u.instance != nil {
			factor = max(factor, min(u.failures, 10))
		}
	}
	return time.Duration(factor) * stopRetryDelay
}

// StopTime returns how long [Manager.Stop] may take, with its wait for a start in flight.
func (m *Manager) StopTime() (total time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range slices.Concat(m.removed, m.units) {
		var own time.Duration
		if u.instance != nil {
			own = u.instance.StopTime()
		}
		total += cmp.Or(own, u.StopTimeout)
		if u.instance == nil && u.job.Running && u.job.Start {
			total += max(0, u.StartTimeout-time.Since(u.job.Began))
		}
	}
	return total
}
