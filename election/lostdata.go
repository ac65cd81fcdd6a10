package election

import (
	"errors"
	"fmt"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/trust"
)

// A member whose disk was wiped or replaced comes back as a host without a
// cluster. If the operator bootstrapped a cluster there, the result would be
// split brain. Both sides can detect the loss: the other members connect to the
// host, and it answers that it is not a member.
//
// The methods in this file run on every host and detect whether it has lost its
// data. lostMembers finds other members that have.

// TakenForMember detects data loss. It returns the address of a host that
// treats this one as a member although it belongs to no cluster, or "" if there
// is none.
func (j *joiner) TakenForMember() string {
	// Some members may not know yet that this host has left.
	if me := j.identity.get(); me.Cluster != "" || me.Left {
		return ""
	}
	return j.peers.port.TakenForMemberBy()
}

// MayFound returns an error if bootstrapping here would duplicate an existing
// cluster with the same VIPs, as far as this host knows.
func (j *joiner) MayFound() error {
	if other := j.TakenForMember(); other != "" {
		return hint.New(fmt.Sprintf("this host has lost its data: %s knows it as a member of a cluster that exists", other),
			"let it join again: `vipd token create` on a member prints the command to run here; `vipd init --help` says when it is right to bootstrap another cluster")
	}
	return nil
}

// lostMembers lists the members whose disks are empty or hold another cluster's
// data, with advice on restoring them. foreign says why the host at an address
// is not the expected member. forms says whether automatic bootstrap is
// configured.
func lostMembers(s cluster.Status, foreign func(address string) error, forms bool) []diag.Diagnostic {
	var lost []diag.Diagnostic
	for _, m := range s.Members {
		why := foreign(m.Address)
		switch {
		case m.ID == s.ID || why == nil:
		case errors.Is(why, trust.ErrLostData):
			lost = append(lost, diag.DataLost(m.Name, m.Address, rejoinHint(s, forms)))
		case s.Leader.ID != "":
			lost = append(lost, diag.ForeignCluster(m.Name, m.Address))
		}
	}
	return lost
}

// rejoinHint says how a member that has lost its data can rejoin.
func rejoinHint(s cluster.Status, forms bool) string {
	switch {
	case s.Leader.ID == "":
		return "it can join again when there is a leader: start the members that are off; if a majority has lost its data, see `vipd recover --help`"
	case forms:
		return "it joins again by itself; `vipd status` there says what it waits for"
	}
	return "`vipd token create` on a member prints the command to run there"
}
