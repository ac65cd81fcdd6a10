package election

import (
	"context"
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/recovery"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// The daemon may not import package group, and gets these types of a [Config] from here.
type (
	// Settings may change while a member runs, see [Node.Set].
	Settings = group.Settings
	// Formation configures the automatic bootstrap.
	Formation = group.Formation
	// Record is what a node passes on to the process that replaces its own.
	Record = group.Record
)

// SetDetect changes detect for the whole cluster, while the holders keep their leases. It blocks until this host uses the
// new value. If ctx ends first, the change continues. The old value cancels a change that is in progress.
func (n *Node) SetDetect(ctx context.Context, detect time.Duration) error {
	return n.host.timing.SetDetect(ctx, detect)
}

// Detect returns the detect that this host uses now. During a change it lies between the old and the new value.
func (n *Node) Detect() time.Duration { return n.group.Detect() }

// Timing returns the cluster's detect as far as this host knows. It is zero on a host without a cluster.
func (n *Node) Timing() cluster.Timing { return n.host.shared.LatestTiming() }

// PauseSince is [lease.Protocol.PauseSince].
func (n *Node) PauseSince(deadline lease.Instant) time.Duration {
	return n.group.Protocol.PauseSince(deadline)
}

// Dirty returns the record of the dirty hosts, and this node's group for it.
func (n *Node) Dirty() (dirty.Log, dirty.Members) { return n.host.dirty, n.dirtyMembers }

// Formation says what automatic bootstrap is waiting for. It is empty if this
// host is a member or bootstrap is not configured. It runs on any host.
func (n *Node) Formation() string { return n.host.bootstrap.CurrentWaitReason() }

// Peers returns what the calls to the other members of this node's group need.
func (n *Node) Peers() *rpc.Peers { return n.peers }

// Responds reports whether a member answers a call now. It blocks for a few seconds at most.
func (n *Node) Responds(ctx context.Context, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, 3*group.BriefTimeout)
	defer cancel()
	_, err := n.Witness.WitnessOf(ctx, id) // any call without an effect will do
	return err == nil
}

// Restored reports whether this host's data directory was restored from a backup, and this group's log has
// not caught up.
func (n *Node) Restored() bool { return n.group.Restored() }

// SetSpread tells the cluster [cluster.Member.Successor] and [cluster.Member.ColdStart] of this member.
func (n *Node) SetSpread(successor string, coldStart bool) {
	n.Reporter.SetSpread(successor, coldStart)
}

// StartedCold reports whether this member leads, and has heard no other leader since its host started.
func (n *Node) StartedCold() bool { return n.group.StartedCold() }

// HeldDown reports whether this member is in its hold-down, see [cluster.History.HoldDown].
func (n *Node) HeldDown() bool { return n.Holders.HoldDown(n.Reporter.Reported()) > 0 }

// RecordedStopFailure returns the StopFailure that the cluster has recorded for this member.
func (n *Node) RecordedStopFailure() string {
	me, _ := n.group.Machine.State().Member(string(n.group.Self))
	return me.StopFailure
}

// Pair returns this host's part in its pair.
func (n *Node) Pair() pair.Votes { return n.host.pairing }

// OpenRecovery reads a member's disk. It uses the fields Address, Detect, Disk,
// Machine, Dial and Log of cfg, and Store if the cluster has an object-store
// witness. group opens a named group's disk. It fails on a host that belongs to
// no cluster. It closes the disk on error; otherwise [recovery.Recovery.Close] does.
func OpenRecovery(cfg Config, group func(name string) (datadir.Disk, error)) (*recovery.Recovery, error) {
	return recovery.Open(recovery.Config{
		Address: cfg.Address,
		Detect:  cfg.Detect,
		Disk:    cfg.Disk,
		Machine: cfg.Machine,
		Dial:    cfg.Dial,
		Store:   cfg.Store,
		Log:     cfg.Log,
	}, group)
}

// Tunnel returns the sorted IPv4 node addresses of the other members that can
// hold, and a tunnel key that only members know. The key changes with the CA,
// and is 0 on a host without a cluster.
func (n *Node) Tunnel() (members []netip.Addr, key uint32) {
	st := n.group.Machine.State()
	authority := st.Authority
	if authority.IsZero() { // just started; the log is not applied yet
		authority = n.identity.Get().Authority
	}
	secret := authority.Secret("tunnel")
	if secret == nil {
		return nil, 0
	}
	for _, s := range n.group.View.Configuration().Servers {
		at, err := netip.ParseAddrPort(string(s.Address))
		if m, _ := st.Member(string(s.ID)); err == nil && at.Addr().Is4() && s.ID != raft.ServerID(n.identity.Get().ID) && !m.Witness {
			members = append(members, at.Addr())
		}
	}
	slices.SortFunc(members, netip.Addr.Compare)
	return members, binary.BigEndian.Uint32(secret)
}

// NextChange returns a channel that is closed at the next change of the
// replicated state, the leader or this host's lease. Call it before reading the
// state that may change.
func (n *Node) NextChange() <-chan struct{} { return n.group.Changed.Next() }
