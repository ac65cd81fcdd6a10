package pair

import (
	"maps"
	"net/netip"
	"slices"
	"time"
)

// This file has what the hosts of a pair tell each other about their service, and the rule that uses it when both have
// served during a split.
//
// The takeover with the higher term would win, but that is usually the host that has merely lost sight of the other. So
// the host that has served the clients better outbids that takeover: the host takes over again in a still higher term,
// and keeps its VIPs and its connections.

// Standing is what a host tells its peer about its service. It is sent as JSON, and names the groups as the file does.
type Standing struct {
	Holds   []string      `json:"holds,omitempty"`   // the groups with VIPs whose lease it has
	Healthy []string      `json:"healthy,omitempty"` // those in which it is healthy and eligible
	Tenure  time.Duration `json:"tenure,omitempty"`  // for how long it has served without a break
	Outbid  uint64        `json:"outbid,omitempty"`  // the term of the peer's takeover that it has last outbid
	// Unanswered says that its own calls do not reach the peer.
	Unanswered bool `json:"unanswered,omitempty"`
	// PeerRank is the rank that it has last got from the peer.
	PeerRank Rank `json:"peer_rank,omitzero"`
	// MissedFor is the time since [Sight.LastAnswer], or 0 without one.
	MissedFor time.Duration `json:"missed_for,omitempty"`
	Sight
}

// Sight is what a host has seen on the networks of the VIPs, and in its file.
type Sight struct {
	// Rank is its place in the order of fencing; zero without a fence agent.
	Rank Rank `json:"rank,omitzero"`
	// Unsure says that it could not tell whether it has lost the clients' network.
	Unsure bool `json:"unsure,omitempty"`
	// CutOff says that it has lost the clients' network or has not reached it since its start, now or until a moment ago.
	CutOff bool `json:"cut_off,omitempty"`
	// Blind names the groups for whose VIPs it has never seen its peer answer, although that serves.
	Blind []string `json:"blind,omitempty"`
	// Misses has the VIPs for which the peer does not answer, each with a machine on that network that does.
	Misses map[netip.Addr]netip.Addr `json:"misses,omitempty"`
	// LastAnswer is when the peer last answered for any of those VIPs, by this host's clock; zero if it never has.
	LastAnswer time.Time `json:"-"`
	// ServicePorts has a TCP port on which its service listens, for the first VIP of each group and network that it
	// holds. A peer whose pings get no answer tries that port.
	ServicePorts map[netip.Addr]uint16 `json:"service_ports,omitempty"`
	// References has the machines that it knows on each of the clients' networks, by the first VIP of a group there.
	References map[netip.Addr][]netip.Addr `json:"references,omitempty"`
	// Bids has the groups in which it preempts.
	Bids map[string]Bid `json:"bids,omitempty"`
}

// Bid says when a host would replace a holder: once its effective priority has been the higher one for the delay. The
// zero value means never.
type Bid struct {
	Priority int           `json:"priority"`
	Delay    time.Duration `json:"delay,omitempty"`
}

// Equal reports whether two sights are the same.
func (s Sight) Equal(o Sight) bool {
	sameMisses := maps.Equal(s.Misses, o.Misses) && s.LastAnswer.Equal(o.LastAnswer)
	sameNetworks := maps.Equal(s.ServicePorts, o.ServicePorts) && maps.EqualFunc(s.References, o.References, slices.Equal)
	sameGroups := slices.Equal(s.Blind, o.Blind) && maps.Equal(s.Bids, o.Bids)
	return s.Rank == o.Rank && s.Unsure == o.Unsure && s.CutOff == o.CutOff && sameGroups && sameNetworks && sameMisses
}

// holdsHealthy reports whether the host is healthy in at least one group that it holds.
func (s Standing) holdsHealthy() bool {
	return slices.ContainsFunc(s.Holds, func(group string) bool { return slices.Contains(s.Healthy, group) })
}

// Outbids reports whether a host whose ledger loses to the peer's takes over again instead of yielding (Rule "outbid",
// test/model/rivals.pml). The host that has served the clients wins.
func (l Ledger) Outbids(own, peer Standing) bool {
	switch {
	case len(own.Holds) == 0:
		return false
	case len(peer.Holds) == 0:
		return true
	case ModeOf(l.Voter) != Available: // an operator or a fence device has declared this host off
		return false
	case peer.Outbid != 0 && peer.Outbid == l.Takeover.Term: // the peer has decided, and the facts may have changed since
		return false
	case own.CutOff != peer.CutOff:
		return peer.CutOff
	case own.holdsHealthy() != peer.holdsHealthy():
		return own.holdsHealthy()
	}
	return own.Tenure > peer.Tenure
}
