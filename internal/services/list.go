package services

import (
	"slices"

	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file applies a new list of items after a reload. An item whose predecessors have changed must be restarted,
// since it may depend on them. Its old entry then goes to the removed ones, which are stopped first, and a new entry
// takes its place in the list. So one item can be both removed and listed for a while.

// Set replaces the list. Each item depends on those before it, so all that may run from the first difference on will
// be stopped, and started again if they are listed. Those in elsewhere, the list of another manager, are dropped without
// a stop. Set does not block, and has no effect on systemd before [Manager.Wake] or a job.
func (m *Manager) Set(list, elsewhere []Service) {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := slices.Concat(slices.DeleteFunc(slices.Clone(m.units), m.isAlsoRemoved), m.removed)
	leaving := slices.Clone(m.removed)
	m.units = nil
	var previous *unit
	for _, s := range list {
		u := m.newUnit(s)
		if i := slices.IndexFunc(before, func(u *unit) bool { return u.Same(s) && u.canFollow(previous) }); i >= 0 {
			u = before[i]
			before = slices.Delete(before, i, i+1)
		}
		m.define(u, s)
		u.previous = previous
		m.units = append(m.units, u)
		previous = u
	}
	m.removed = slices.DeleteFunc(before, func(u *unit) bool {
		moved := slices.ContainsFunc(elsewhere, u.Same)
		if moved {
			u.unfollow()
			m.moved = append(m.moved, u.Service)
		}
		return moved
	})
	m.moved = slices.DeleteFunc(m.moved, func(s Service) bool { return !lists(elsewhere, s.Unit) })
	stops := slices.ContainsFunc(m.removed, func(u *unit) bool { return u.started && !slices.Contains(leaving, u) })
	starts := slices.ContainsFunc(m.units, func(u *unit) bool { return !u.started })
	if stops && starts {
		m.restarts++
	}
	m.keepResources()
	m.publish()
}

// ToStop returns the items that [Manager.Stop] would stop, in the order of their start. It does not block.
func (m *Manager) ToStop() (all []Service) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range slices.Concat(m.units, m.removed) {
		if !m.isAlsoRemoved(u) {
			all = append(all, u.Service)
		}
	}
	return all
}

// canFollow reports whether u can be listed after previous without a stop.
func (u *unit) canFollow(previous *unit) bool {
	return u.previous == previous || u.state == dirty.Stopped
}

// inherit sets the first list. The resources that an earlier daemon has left are stopped, from the first on that is not listed.
func (m *Manager) inherit(list []Service) {
	for _, left := range m.resources.Resources() {
		if s := Of(left); len(m.removed) > 0 || !slices.ContainsFunc(list, s.Same) {
			m.removed = append(m.removed, m.newUnit(s))
		}
	}
	var previous *unit
	for _, s := range list {
		u := m.newUnit(s)
		u.previous = previous
		m.units = append(m.units, u)
		previous = u
	}
	m.keepResources()
}

// forget drops a removed unit that has stopped. The caller holds m.mu.
func (m *Manager) forget(u *unit) {
	if i := slices.Index(m.removed, u); i >= 0 {
		m.removed = slices.Delete(m.removed, i, i+1)
		m.keepResources()
		u.unfollow()
		m.signal()
	}
}

// newUnit returns the entry for an item.
func (m *Manager) newUnit(s Service) *unit {
	u := &unit{}
	if s.OCF != nil {
		u.instance = m.resources.Instance(s.OCF)
		if status := u.instance.Status(); status.Owed {
			u.state = dirty.MayRun
			u.failure = status.Failure
		}
	}
	m.define(u, s)
	return u
}

// define applies s, and so its timeouts, to u.
func (m *Manager) define(u *unit, s Service) {
	u.item = (systemdUnit{s, m.host, func() []string { return m.staying(u) }})
	u.Service = s
	if u.instance != nil {
		u.item = resource{u.instance, s.Unit, s.StopTimeout}
	}
	if u.follower != nil {
		u.follower.setTimeouts(s)
	}
}

// staying returns the units that go on running while a reload stops u.
func (m *Manager) staying(u *unit) (names []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, other := range m.units {
		if other.started && slices.Contains(m.removed, u) {
			names = append(names, other.Unit)
		}
	}
	return names
}

// isAlsoRemoved reports whether u is listed, and has to be stopped in its former place first. The caller holds m.mu.
func (m *Manager) isAlsoRemoved(u *unit) bool {
	return !slices.Contains(m.removed, u) && slices.ContainsFunc(m.removed, func(old *unit) bool { return old.Same(u.Service) })
}
