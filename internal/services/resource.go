package services

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services/ocf"
)

// This file adapts an OCF resource to the interface [Item]. Such a resource is run by an agent, a script with the
// actions start, stop and monitor. No supervisor restarts it or announces its changes, so all that is known about it
// comes from the last monitor. Package ocf runs the agent.

// Of returns the item of an OCF resource. Nothing restarts it; the other timeouts limit its absence during a package upgrade.
func Of(r *ocf.Resource) Service {
	s := Default(r.Name)
	s.OCF = r
	s.RestartTimeout = 0
	return s
}

// resource is the [Item] of an OCF resource.
type resource struct {
	*ocf.Instance
	name string
	// fallback stands for the time of a stop while the agent's timeouts are unknown.
	fallback time.Duration
}

func (r resource) Watch(ctx context.Context, report func(Observation, error)) {
	r.Instance.Watch(ctx, func(s ocf.Status) { report(observeResource(r.name, s), s.Silence) })
}

// IsOut returns false, because only the monitor knows.
func (resource) IsOut(context.Context) bool { return false }

func (r resource) StopTime(Job) time.Duration { return cmp.Or(r.Instance.StopTime(), r.fallback) }

// observeResource translates the status of a resource. One that still owes a stop is Unverified, even if its monitor
// finds it stopped.
func observeResource(name string, s ocf.Status) Observation {
	o := map[ocf.Phase]Observation{
		ocf.Starting: {Activity: Unready, Text: "activating"},
		ocf.Running:  {Activity: Running, Text: "active"},
		ocf.Failed:   {Activity: Unready, Text: "faulty"},
		ocf.Stopped:  {Activity: Inactive, Text: "inactive", Unverified: s.Owed},
	}[s.Phase]
	switch {
	case s.Err == nil:
	case o.runs():
		o.Warning = diag.ResourceDegraded(name, s.Err.Error())
	default:
		o.Text += " (" + s.Err.Error() + ")"
	}
	if s.Unusable {
		o.Obstacle = diag.Unusable(name, "cannot run: "+s.Err.Error(), hint.Of(s.Err))
		o.Missing = s.Missing
		o.Refusal = s.Err.Error()
	}
	return o
}

// keepResources makes the set forget the resources that are neither listed nor to be stopped. The caller holds m.mu.
func (m *Manager) keepResources() {
	var kept []*ocf.Instance
	for _, u := range slices.Concat(m.units, m.removed) {
		if u.instance != nil && !m.isAlsoRemoved(u) {
			kept = append(kept, u.instance)
		}
	}
	m.resources.Keep(kept)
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
