package election

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"github.com/hashicorp/raft"
)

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
