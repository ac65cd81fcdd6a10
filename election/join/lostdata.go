package join

import (
	"fmt"

	"github.com/vipd/vipd/internal/hint"
)

// A member whose disk was wiped or replaced comes back as a host without a
// cluster. If the operator bootstrapped a cluster there, the result would be
// split brain. Both sides can detect the loss: the other members connect to the
// host, and it answers that it is not a member.
//
// The methods in this file run on every host and detect whether it has lost its
// data. Package diagnose finds other members that have.

// TakenForMember detects data loss. It returns the address of a host that
// treats this one as a member although it belongs to no cluster, or "" if there
// is none.
func (j *Joiner) TakenForMember() string {
	// Some members may not know yet that this host has left.
	if me := j.identity.Get(); me.Cluster != "" || me.Left {
		return ""
	}
	return j.peers.Port.TakenForMemberBy()
}

// MayFound returns an error if bootstrapping here would duplicate an existing
// cluster with the same VIPs, as far as this host knows.
func (j *Joiner) MayFound() error {
	if other := j.TakenForMember(); other != "" {
		return hint.New(fmt.Sprintf("this host has lost its data: %s knows it as a member of a cluster that exists", other),
			"let it join again: `vipd token create` on a member prints the command to run here; `vipd init --help` says when it is right to bootstrap another cluster")
	}
	return nil
}
