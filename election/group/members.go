package group

import (
	"slices"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
)

// This file answers who is a member of a group. There are two sources, which differ during a change:
//
//   - Raft's configuration lists the IDs, addresses and votes. The latest one in this host's log applies, even before
//     it is committed, and it is available right after a start. Elections and leases go by it.
//   - The replicated state has a record for each member, with its name and health. A record is written after the member
//     was added and deleted after it was removed, and after a start it may be out of date until there is a leader.
//
// A member need not be a host. A witness in an object store and the casting vote of a pair are voters without a
// process.

// InConfiguration reports whether id is in this host's latest Raft configuration.
func (g *Group) InConfiguration(id raft.ServerID) bool {
	return slices.ContainsFunc(g.View.Configuration().Servers, func(s raft.Server) bool { return s.ID == id })
}

// IsMember reports whether this host is in its own latest Raft configuration.
func (g *Group) IsMember() bool { return g.InConfiguration(g.Self) }

// IsVoter reports whether id is a voter in this host's latest Raft
// configuration.
func (g *Group) IsVoter(id raft.ServerID) bool { return slices.Contains(g.View.Voters(), id) }

// Find looks up a member of the configuration by name or ID. For one without a record it makes one up, with the name
// from the log or else the address.
func (g *Group) Find(who string) (raft.Server, cluster.Member, bool) {
	st := g.Machine.State()
	for _, s := range g.View.Configuration().Servers {
		found, ok := st.Member(string(s.ID))
		if !ok {
			found = cluster.Member{ID: string(s.ID), Name: string(s.Address), Address: string(s.Address), Able: true, Healthy: true} // nothing is known yet
			if name := g.NamesAtStart()[found.ID]; name != "" {
				found.Name = name
			}
			if lease.IsStored(s.ID) {
				found.Name = "witness"
				found.Witness = true
			}
		}
		if found.Name == who || found.ID == who {
			return s, found, true
		}
	}
	return raft.Server{}, cluster.Member{}, false
}

// KnowsAll reports whether the replicated state has all members in ids.
func (g *Group) KnowsAll(ids []raft.ServerID) bool {
	st := g.Machine.State()
	return !slices.ContainsFunc(ids, func(id raft.ServerID) bool {
		_, known := st.Member(string(id))
		return !known
	})
}

// IsPair reports whether voters are exactly two hosts that can both hold. That is worse than a single voter, because
// losing either loses the quorum. A member without a record is assumed to be able to hold. Despite the name, this is
// not the pair of package pair, which has a casting vote as its third voter.
func (g *Group) IsPair(voters []raft.ServerID) bool {
	return len(voters) == 2 && !slices.ContainsFunc(voters, func(id raft.ServerID) bool {
		_, known, _ := g.Find(string(id))
		return known.Witness
	})
}

// Knows reports whether id is a member or its removal is not complete yet: the
// replicated record is deleted after the configuration change.
func (g *Group) Knows(id raft.ServerID) bool {
	_, recorded := g.Machine.State().Member(string(id))
	return recorded || g.InConfiguration(id)
}

// IDs returns the IDs of servers in a new slice.
func IDs(servers []raft.Server) []raft.ServerID {
	all := make([]raft.ServerID, len(servers))
	for i, s := range servers {
		all[i] = s.ID
	}
	return all
}

// IsWitness reports whether a member only votes.
func (g *Group) IsWitness(id raft.ServerID) bool {
	member, _ := g.Machine.State().Member(string(id))
	return member.Witness
}

// Hosts returns the members that are machines.
func (g *Group) Hosts() []raft.ServerID {
	return slices.DeleteFunc(IDs(g.View.Configuration().Servers), lease.IsStored)
}

// HasOutgrownPair reports whether the cluster has a casting vote, and a member that makes it needless: a third host or
// a witness host. That member gets no vote until the casting vote is gone.
func (g *Group) HasOutgrownPair() bool {
	hosts := g.Hosts()
	return slices.ContainsFunc(IDs(g.View.Configuration().Servers), pair.IsVoter) && (len(hosts) > 2 || slices.ContainsFunc(hosts, g.IsWitness))
}

// HasStoredVoter reports whether a witness in a store, or the casting vote of a pair, is among the voters.
func (g *Group) HasStoredVoter() bool {
	return slices.ContainsFunc(g.View.Voters(), lease.IsStored)
}

// IsStored reports whether s is a witness in a store or the casting vote of a pair, and so no host.
func IsStored(s raft.Server) bool { return lease.IsStored(s.ID) }

// InitialConfiguration returns the configuration in the first entry of a group's log. All founders are voters. It
// depends only on the cluster's record of the group, so it is the same on every host.
func InitialConfiguration(g cluster.GroupInfo) (c raft.Configuration) {
	for _, f := range g.Founders {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(f.ID), Address: raft.ServerAddress(f.Address)})
	}
	return c
}
