package rpc

import (
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/trust"
)

// This file decides which hosts may connect to this one, after TLS has shown that their certificates are the cluster's.
// A certificate alone is not enough: a removed member still has one, and a joining host gets a join certificate before
// it is a member. Neither may take part in Raft (test/model/lag.pml).
//
// The configuration is Raft's list of members. This host's copy may be out of date, so a host that is missing from it
// is not necessarily outside the cluster.

// Access authorizes incoming and outgoing peer connections. Its methods do not block.
type Access struct {
	group *group.Group
	// removedAtStart has the IDs that the log listed as removed at startup. After a restart, the replicated state lacks
	// those removals until a leader has confirmed the log. It does not change once the port is open.
	removedAtStart []string
}

// NewAccess returns the rules for the connections of a group.
func NewAccess(g *group.Group) *Access { return &Access{group: g} }

// LoadRemoved reads from the log which members were removed. Call it before the port opens. It may panic on a damaged log.
func (a *Access) LoadRemoved() { a.removedAtStart = a.group.Data.Removed() }

// Admits authorizes an authenticated client, or returns why not.
//
// A host that was offline may not know a new member yet. Only the leader can tell, and that new member may be the
// leader. A follower therefore admits any host with a member certificate, unless it knows that the member was removed.
// The Raft configuration decides what an admitted host may do other than lead: [ifMember] guards the commands, and
// Rule "votes" the elections. A leader may have been restored from a backup, so it lets such a host make the call that
// reveals the restore.
func (a *Access) Admits(peer trust.Peer) error {
	st := a.group.Machine.State()
	switch {
	// A client without a certificate reaches only the listener for unauthenticated hosts.
	case peer.ID == "":
		return nil
	case peer.Joins && trust.IsRaft(peer.Protocol):
		return ErrNoMember
	case a.group.InConfiguration(raft.ServerID(peer.ID)):
		return nil
	case slices.Contains(st.Removed, peer.ID), slices.Contains(a.removedAtStart, peer.ID):
		return cluster.ErrRemoved
	case !a.group.Leading(), peer.Protocol == trust.Members && !peer.Joins:
		return nil
	// The leader lets a host with a join certificate ask to join, until its enrolment expires.
	case peer.Protocol == trust.Members &&
		slices.ContainsFunc(st.Enrolled, func(e cluster.Enrolment) bool { return e.ID == peer.ID && time.Now().Before(e.Expires) }):
		return nil
	}
	return errNeverJoined
}

var errNeverJoined = errors.New("that host has a certificate of this cluster and did not join in time: it needs a new token")

// Expects returns an error unless the peer on an outgoing Raft connection is
// the member configured at address. The host there may not have joined yet, or
// may have been removed.
func (a *Access) Expects(peer trust.Peer, address string) error {
	if slices.ContainsFunc(a.group.View.Configuration().Servers, func(s raft.Server) bool {
		return s.ID == raft.ServerID(peer.ID) && s.Address == raft.ServerAddress(address)
	}) {
		return nil
	}
	if slices.Contains(a.group.Machine.State().Removed, peer.ID) {
		return cluster.ErrRemoved
	}
	return ErrUnexpectedPeer
}

// ErrUnexpectedPeer says that a call has reached another member than the one it was meant for.
var ErrUnexpectedPeer = errors.New("the host at that address is not the expected member")

// IsPeerIP reports whether ip is the address of a member, or of a host that is expected to join. Such addresses have
// their own limits on handshakes. The result authorizes nothing.
func (a *Access) IsPeerIP(ip netip.Addr) bool {
	if forms := a.group.Settings.Load().Forms; forms != nil && slices.ContainsFunc(forms.Expect, func(e netip.AddrPort) bool { return e.Addr() == ip }) {
		return true
	}
	return slices.ContainsFunc(a.group.View.Configuration().Servers, func(s raft.Server) bool {
		at, err := netip.ParseAddrPort(string(s.Address))
		return err == nil && at.Addr() == ip
	})
}
