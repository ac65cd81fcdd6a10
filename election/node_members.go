package election

import (
	"context"

	"github.com/vipd/vipd/election/group"
)

// Init bootstraps a cluster with this host as its only member. On a member it
// does nothing and returns true.
func (n *Node) Init(ctx context.Context) (already bool, err error) { return n.host.joiner.Init(ctx) }

// Join makes this host a member of the cluster of peer, which may be any
// member. It blocks until this host is a voter, which takes a few T, or has to
// wait for a third host to become one. token comes from [PKI.CreateToken] on a
// member, and may be empty when resuming an earlier join.
//
// On a member, Join returns true. If that member is not a voter yet or was
// removed, it first asks the leader again to admit it.
func (n *Node) Join(ctx context.Context, peer, token string) (already bool, err error) {
	return n.host.joiner.Join(ctx, peer, token)
}

// Leave removes this host from its cluster; [Node.Run] then returns [ErrLeft].
// It first calls handOverAll, which must hand over every group that this host
// leads. Until Leave returns, this host does not preempt, or it would take back
// what it just handed over.
func (n *Node) Leave(ctx context.Context, handOverAll func(context.Context) error) error {
	return n.host.joiner.Leave(ctx, handOverAll)
}

// Remove removes a member, given by name or ID, from the cluster.
func (n *Node) Remove(ctx context.Context, name string) error { return n.host.joiner.Remove(ctx, name) }

// Removable is a dry run of Remove.
func (n *Node) Removable(ctx context.Context, name string) error {
	return n.host.joiner.Removable(ctx, name)
}

// TakenForMember detects data loss. It returns the address of a host that
// treats this one as a member although it belongs to no cluster, or "" if there
// is none.
func (n *Node) TakenForMember() string { return n.host.joiner.TakenForMember() }

// MayFound returns an error if bootstrapping here would duplicate an existing
// cluster with the same VIPs, as far as this host knows.
func (n *Node) MayFound() error { return n.host.joiner.MayFound() }

// Formation says what automatic bootstrap is waiting for. It is empty if this
// host is a member or bootstrap is not configured. It runs on any host.
func (n *Node) Formation() string { return n.host.bootstrap.CurrentWaitReason() }

// Responds reports whether a member answers a call now. It blocks for a few seconds at most.
func (n *Node) Responds(ctx context.Context, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, 3*group.BriefTimeout)
	defer cancel()
	_, err := n.WitnessOf(ctx, id) // any call without an effect will do
	return err == nil
}

// Restored reports whether this host's data directory was restored from a backup, and this group's log has
// not caught up.
func (n *Node) Restored() bool { return n.group.Restored() }
