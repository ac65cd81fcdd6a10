package group

import (
	"errors"
	"slices"
	"sync"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
)

// Set tracks the named groups that are running on this host.
type Set struct {
	mu   sync.RWMutex
	open []*Group
	left []*datadir.Store // closed logs to delete after this host has left the cluster
}

// All returns a copy of the list.
func (g *Set) All() []*Group {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return slices.Clone(g.open)
}

// Len returns the number of groups.
func (g *Set) Len() int {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return len(g.open)
}

// IsOpen reports whether a group is running on this host.
func (g *Set) IsOpen(group cluster.GroupInfo) bool {
	return slices.ContainsFunc(g.All(), func(m *Group) bool { return m.Info.ID == group.ID })
}

// Add lists a group whose Raft has started.
func (g *Set) Add(m *Group) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open = append(g.open, m)
}

// Remove stops listing a group whose Raft has stopped.
func (g *Set) Remove(m *Group) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open = slices.DeleteFunc(g.open, func(o *Group) bool { return o == m })
}

// Leave keeps the closed log of a group for [Set.RemoveLogs].
func (g *Set) Leave(log *datadir.Store) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.left = append(g.left, log)
}

// RemoveLogs deletes the logs that were passed to [Set.Leave].
func (g *Set) RemoveLogs() (err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, log := range g.left {
		err = errors.Join(err, log.Remove())
	}
	return err
}

// KnownGroups returns this host's named groups: those whose logs it has initialized,
// and those that the cluster has bootstrapped since.
func (h *Host) KnownGroups() []cluster.GroupInfo {
	all := slices.Clone(h.Identity.Get().Begun)
	for _, g := range h.Cluster.Machine.State().Groups {
		if !h.Identity.HasBegun(g) && h.Cluster.IsMember() { // otherwise an interrupted recovery needs the logs
			all = append(all, g)
		}
	}
	return all
}
