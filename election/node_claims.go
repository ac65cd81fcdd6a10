package election

import (
	"context"

	"github.com/vipd/vipd/election/cluster"
)

// Claim declares the VIPs, without prefix lengths, that this host may bind for
// a group; "" is the default group. Call it before binding new VIPs and after
// unbinding old ones.
func (n *Node) Claim(group string, addresses []string) { n.host.claims.Claim(group, addresses) }

// Claimed returns a member's claimed addresses by group, as far as this host
// has applied the log. The caller must not modify them.
func (n *Node) Claimed(id string) map[string][]string { return n.host.claims.Claimed(id) }

// Granted returns nil if this host may bind the addresses for a group.
// Otherwise it returns a [cluster.Dispute], or an error saying that the cluster
// has not responded yet.
func (n *Node) Granted(group string, addresses []string) error {
	return n.host.claims.Granted(group, addresses)
}

// AwaitGrant blocks until the addresses that this host claims for a group are
// granted or disputed. It fails after a few seconds if the leader does not
// respond.
func (n *Node) AwaitGrant(ctx context.Context, group string, addresses []string) error {
	return n.host.claims.AwaitGrant(ctx, group, addresses)
}

// AwaitsFirstGrant reports whether this host had never made a claim when it
// started, and the cluster has not answered its first one yet. That is the case
// after a join, and on the first start after an upgrade from a version without
// groups. It does not replace [Node.Granted].
func (n *Node) AwaitsFirstGrant() bool { return n.host.claims.AwaitsFirstGrant() }

// Disputes returns the addresses that are claimed in more than one group.
func (n *Node) Disputes() []cluster.Dispute { return n.host.claims.Disputes() }

// Foresee is a dry run of a claim: it returns the conflicts that would exist if
// this host claimed these addresses, by group.
func (n *Node) Foresee(addresses map[string][]string) []cluster.Dispute {
	return n.host.claims.Preview(addresses)
}

// Establish records that a group has had all its addresses granted on this host. The record survives a
// restart, and ends when the group claims no address. Establish does not wait for the disk.
func (n *Node) Establish(group string) { n.host.claims.Establish(group) }

// Established reports what [Node.Establish] has recorded.
func (n *Node) Established(group string) bool { return n.host.claims.Established(group) }
