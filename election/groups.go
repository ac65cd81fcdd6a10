package election

import (
	"errors"
	"slices"
	"sync"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
)

// groups tracks the named groups that are running on this host.
type groups struct {
	mu   sync.RWMutex
	open []*raftGroup
	left []*datadir.Store // closed logs to delete after this host has left the cluster
}

func (g *groups) all() []*raftGroup {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return slices.Clone(g.open)
}

func (g *groups) isOpen(group cluster.Group) bool {
	return slices.ContainsFunc(g.all(), func(m *raftGroup) bool { return m.info.ID == group.ID })
}

func (g *groups) add(m *raftGroup) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open = append(g.open, m)
}

func (g *groups) remove(m *raftGroup) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open = slices.DeleteFunc(g.open, func(o *raftGroup) bool { return o == m })
}

func (g *groups) leave(log *datadir.Store) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.left = append(g.left, log)
}

func (g *groups) removeLogs() (err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, log := range g.left {
		err = errors.Join(err, log.Remove())
	}
	return err
}

// knownGroups returns this host's named groups: those whose logs it has initialized,
// and those that the cluster has bootstrapped since.
func (h *hostState) knownGroups() []cluster.Group {
	all := slices.Clone(h.identity.get().Begun)
	for _, g := range h.cluster.machine.State().Groups {
		if !h.identity.hasBegun(g) && h.cluster.isMember() { // otherwise an interrupted recovery needs the logs
			all = append(all, g)
		}
	}
	return all
}
