package election

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
)

// This file opens named groups. Each has its own node on every member of the cluster, with its own log, lease and
// votes. A host that does not configure the group acts as a witness in it. The node shares the identity, certificate
// and port with the default group's node, and its membership follows the cluster's.
//
// A group must never have two logs, since each could elect a holder (Rule "one log", test/model/founding.pml). A log is
// therefore initialized in only two ways:
//
//   - The cluster's log names the group's initial voters, its founders. Each of them, including an object-store
//     witness, starts with an entry that names the same voters.
//   - Every other member starts with an empty log and receives the entries from the group's leader.
//
// A member does this only once, and records it in its identity before it participates. If the log later disappears, the
// member has lost its votes and refuses to start.

// Rests reports whether a group is dormant: no host configures it any more and its members are up to date, so that no
// member runs it.
func (n *Node) Rests(g cluster.GroupInfo) bool {
	return n.host.shared.Cluster.Machine.State().Rests(g.ID)
}

// Groups returns this host's named groups: those whose logs it has initialized, and those that the cluster has
// bootstrapped since.
func (n *Node) Groups() []cluster.GroupInfo { return n.group.Host.KnownGroups() }

// HasBegun reports whether this host has initialized its log of a group.
func (n *Node) HasBegun(g cluster.GroupInfo) bool { return n.identity.HasBegun(g) }

// OpenGroup is like [Open] for a named group. It uses only the fields Witness,
// Disk, Gate, Log, Resume and Settings of cfg. The disk must come from
// [datadir.OpenGroup].
func (n *Node) OpenGroup(g cluster.GroupInfo, cfg Config) (*Node, error) {
	cfg.closeGate()
	// A change of detect reaches only the groups that are listed as running, so none may happen until this one is.
	release := n.host.timing.Hold()
	defer release()
	cfg.Name = n.group.Name
	cfg.Address = n.group.Address
	cfg.Now = n.group.Now
	cfg.Version = n.version
	m := n.host.newNamedGroup(g, cfg)
	err := m.initLog()
	if err == nil {
		err = n.host.pairing.RewindGroup(g, m.store)
	}
	if err == nil {
		err = m.start()
	}
	if err != nil {
		m.peers.Port.Close()
		return nil, errors.Join(err, m.store.Close())
	}
	m.host.pairing.AddVote(m.casting)
	m.host.roster.AddGroup(m.group, m.peers)
	m.host.shared.Groups.Add(m.group)
	return m, nil
}

// initLog verifies that the disk holds this member's log of the group, or
// initializes the log if this member never has.
func (n *Node) initLog() error {
	own := datadir.Identity{ID: string(n.group.Self), Cluster: n.group.Info.ID}
	if n.identity.HasBegun(n.group.Info) {
		return n.store.BelongsTo(own)
	}
	if err := n.store.SetIdentity(own); err != nil {
		return err
	}
	if err := n.bootstrapLog(); err != nil {
		return fmt.Errorf("begin the log of group %s: %w", n.group.Info.Name, err)
	}
	// This comes last. After a crash before it, the log has not voted yet, and the next start begins it again.
	return n.identity.Change(func(id *datadir.Identity) error {
		id.Begun = append(slices.Clone(id.Begun), n.group.Info)
		setPausedIn(id, n.group.Info, id.Paused)
		return nil
	})
}

// bootstrapLog writes the first log entry if this host is one of the group's initial
// voters.
func (n *Node) bootstrapLog() error {
	first := group.InitialConfiguration(n.group.Info)
	if !slices.Contains(group.IDs(first.Servers), n.group.Self) {
		return nil
	}
	if len(first.Servers) == 1 && n.Restored() && n.host.marks.RestoreState().Shared {
		return nil // this host may have done so before, and would elect itself
	}
	// The entry must be the same on all founders, so it comes from the cluster's record and not from the present
	// members.
	if err := raft.BootstrapCluster(n.raftConfig(), n.store, n.store, n.store, nil, first); err != nil || len(first.Servers) > 1 {
		return err
	}
	return n.inheritTerm()
}

// inheritTerm starts a group's new log at the cluster's term if the cluster was recovered: the lost members may have run
// the group without this host. Only a sole founder may call it, since a late founder's term would depose the holder.
func (n *Node) inheritTerm() error {
	term := n.host.shared.Cluster.Raft.CurrentTerm()
	if term < group.MissedTerms {
		return nil
	}
	return n.store.SetUint64([]byte(group.KeyTerm), term)
}
