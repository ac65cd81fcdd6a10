package election

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
)

// A group of addresses has a node of its own on every member of the cluster, with a log, a lease and
// votes of its own. A host that does not have the group in its configuration is a witness there. The
// node of a group shares the identity, the certificate and the port with the node of the cluster, and
// its members are those of the cluster, see [namedGroup.follow].
//
// A group must never have two logs, since each log could have a holder. So a log begins in one of two
// ways only:
//
//   - The log of the cluster names the voters that founded the group. Each of them begins with an entry
//     that names the same voters, and so does a witness in a store, see founding.go.
//   - Every other member begins with an empty log, and gets the entries from the leader of the group.
//
// Both happen once in the life of a member. A member notes in its identity that it has begun, before it
// takes part. If the log is gone later, the member has forgotten its votes, and does not start.

// groups are the groups in which this host takes part now.
type groups struct {
	mu   sync.Mutex
	open []*raftGroup
	left []*datadir.Store // the logs of a host that has left the cluster; closed
}

func (g *groups) all() []*raftGroup {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.open)
}

func (g *groups) isOpen(group cluster.Group) bool {
	return slices.ContainsFunc(g.all(), func(m *raftGroup) bool { return m.group.ID == group.ID })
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

// Groups returns the groups in which this host takes part: those whose logs it has begun, and those
// that its cluster has founded since.
func (n *Node) Groups() []cluster.Group {
	all := slices.Clone(n.identity.get().Begun)
	for _, g := range n.host.cluster.machine.State().Groups {
		if !n.HasBegun(g) && n.host.cluster.isMember() { // else a recovery was broken off, and needs the logs
			all = append(all, g)
		}
	}
	return all
}

// Rests reports whether no member takes part in a group now, see [cluster.State].
func (n *Node) Rests(g cluster.Group) bool { return n.host.cluster.machine.State().Rests(g.ID) }

// HasBegun reports whether this host has begun its log of a group.
func (n *Node) HasBegun(g cluster.Group) bool { return n.identity.hasBegun(g) }

// OpenGroup is [Open] for the node of a group of addresses, beside the node of the cluster. It needs
// of cfg only Witness, Disk, Gate, Log and Settings. The disk comes from [datadir.OpenGroup].
func (n *Node) OpenGroup(g cluster.Group, cfg Config) (*Node, error) {
	cfg.Gate.SetDeadline(0)
	n.host.timing.mu.Lock() // so that the group misses no change of detect
	defer n.host.timing.mu.Unlock()
	cfg.Name, cfg.Address, cfg.Now = n.name, n.address, n.now
	cfg.Version = n.reporter.member.Version
	m := n.host.newNamedGroup(g, cfg)
	err := m.begin()
	if err == nil {
		err = m.start()
	}
	if err != nil {
		m.peers.port.Close()
		return nil, errors.Join(err, m.store.Close())
	}
	m.host.groups.add(m.raftGroup)
	return m, nil
}

// begin makes sure that the disk has the log of this group and this member, and begins the log if this
// member never did.
func (n *Node) begin() error {
	own := datadir.Identity{ID: string(n.self), Cluster: n.group.ID}
	if n.identity.hasBegun(n.group) {
		return n.store.BelongsTo(own)
	}
	if err := n.store.SetIdentity(own); err != nil {
		return err
	}
	if err := n.found(); err != nil {
		return fmt.Errorf("begin the log of group %s: %w", n.group.Name, err)
	}
	return n.identity.change(func(id *datadir.Identity) error {
		id.Begun = append(slices.Clone(id.Begun), n.group)
		setPausedIn(id, n.group, id.Paused)
		return nil
	})
}

// found writes the first entry of the log, if this host is one of the founders.
func (n *Node) found() error {
	first := founders(n.group)
	if !slices.Contains(ids(first.Servers), n.self) {
		return nil
	}
	return raft.BootstrapCluster(n.raftConfig(), n.store, n.store, n.store, nil, first)
}
