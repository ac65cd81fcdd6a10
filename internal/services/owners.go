package services

import (
	"maps"
	"slices"
	"sync"
)

// This file keeps two groups on one host from acting on the same item. Each group has its own manager, which stops the
// items of its list while the host is a standby. Without an owner, the group that a reload has given an item could stop
// it under the other items of the group that still uses it.

// Owners says which of a host's managers may stop an item. A reload can give an item to a new group while the old one is
// still stopping what uses it, so the manager that had it first keeps it until then. The zero value is ready for use.
type Owners struct {
	mu sync.Mutex
	// of has the owner of each item, by name.
	of    map[string]*Manager
	freed chan struct{} // closed when a manager next gives an item up
}

// keep makes m give up all items but those named, and take those of them that are free.
func (o *Owners) keep(m *Manager, names []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	before := len(o.of)
	maps.DeleteFunc(o.of, func(name string, owner *Manager) bool { return owner == m && !slices.Contains(names, name) })
	if len(o.of) < before && o.freed != nil {
		close(o.freed)
		o.freed = nil
	}
	for _, name := range names {
		if o.of == nil {
			o.of = make(map[string]*Manager)
		}
		if o.of[name] == nil {
			o.of[name] = m
		}
	}
}

// excludes reports whether another manager than m has an item.
func (o *Owners) excludes(m *Manager, name string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.of[name] != nil && o.of[name] != m
}

// next returns a channel that is closed when a manager next gives an item up.
func (o *Owners) next() <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.freed == nil {
		o.freed = make(chan struct{})
	}
	return o.freed
}

// Share makes m one of the managers of a host. Call it before [Manager.Run].
func (m *Manager) Share(o *Owners) { m.owners = o }

// own tells the other managers which items m has. It keeps one that has moved until the items after it have stopped. The
// caller holds m.mu.
func (m *Manager) own() {
	var names []string
	for _, u := range slices.Concat(m.units, m.removed) {
		names = append(names, u.Unit)
	}
	for _, s := range m.moved {
		if len(m.removed) > 0 {
			names = append(names, s.Unit)
		}
	}
	if m.closed {
		names = nil
	}
	m.owners.keep(m, names)
}

// awaitsOwner reports whether another manager still has u, or an operator. The caller holds m.mu.
func (m *Manager) awaitsOwner(u *unit) bool {
	awaits := (m.unmanaged && !u.started) || m.owners.excludes(m, u.Unit)
	u.heldUp = u.heldUp || awaits
	return awaits
}
