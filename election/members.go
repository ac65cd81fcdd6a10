package election

import (
	"slices"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/pair"
)

// inConfiguration reports whether id is in this host's latest Raft configuration.
func (g *raftGroup) inConfiguration(id raft.ServerID) bool {
	return slices.ContainsFunc(g.view.Configuration().Servers, func(s raft.Server) bool { return s.ID == id })
}

// isMember reports whether this host is in its own latest Raft configuration.
func (g *raftGroup) isMember() bool { return g.inConfiguration(g.self) }

// isVoter reports whether id is a voter in this host's latest Raft
// configuration.
func (g *raftGroup) isVoter(id raft.ServerID) bool { return slices.Contains(g.view.Voters(), id) }

// find looks up a member by name or ID.
func (g *raftGroup) find(who string) (raft.Server, cluster.Member, bool) {
	st := g.machine.State()
	for _, s := range g.view.Configuration().Servers {
		found, ok := st.Member(string(s.ID))
		if !ok {
			found = cluster.Member{ID: string(s.ID), Name: string(s.Address), Address: string(s.Address), Able: true, Healthy: true} // nothing is known yet
			if name := g.namesAtStart()[found.ID]; name != "" {
				found.Name = name
			}
			if lease.IsStored(s.ID) {
				found.Name, found.Witness = "witness", true
			}
		}
		if found.Name == who || found.ID == who {
			return s, found, true
		}
	}
	return raft.Server{}, cluster.Member{}, false
}

// knowsAll reports whether the replicated state has all members in ids.
func (g *raftGroup) knowsAll(ids []raft.ServerID) bool {
	st := g.machine.State()
	return !slices.ContainsFunc(ids, func(id raft.ServerID) bool {
		_, known := st.Member(string(id))
		return !known
	})
}

// isPair reports whether voters are exactly two hosts that can both hold. That
// is worse than a single voter, because losing either loses the quorum. A
// member without a record is assumed to be able to hold.
func (g *raftGroup) isPair(voters []raft.ServerID) bool {
	return len(voters) == 2 && !slices.ContainsFunc(voters, func(id raft.ServerID) bool {
		_, known, _ := g.find(string(id))
		return known.Witness
	})
}

// knows reports whether id is a member or its removal is not complete yet: the
// replicated record is deleted after the configuration change.
func (g *raftGroup) knows(id raft.ServerID) bool {
	_, recorded := g.machine.State().Member(string(id))
	return recorded || g.inConfiguration(id)
}

func ids(servers []raft.Server) []raft.ServerID {
	all := make([]raft.ServerID, len(servers))
	for i, s := range servers {
		all[i] = s.ID
	}
	return all
}

// isWitness reports whether a member only votes.
func (g *raftGroup) isWitness(id raft.ServerID) bool {
	member, _ := g.machine.State().Member(string(id))
	return member.Witness
}

// hosts returns the members that are machines.
func (g *raftGroup) hosts() []raft.ServerID {
	return slices.DeleteFunc(ids(g.view.Configuration().Servers), lease.IsStored)
}

// hasOutgrownPair reports whether the cluster has a casting vote, and a member that needs none.
func (g *raftGroup) hasOutgrownPair() bool {
	hosts := g.hosts()
	return slices.ContainsFunc(ids(g.view.Configuration().Servers), pair.IsVoter) && (len(hosts) > 2 || slices.ContainsFunc(hosts, g.isWitness))
}

func (g *raftGroup) hasStoredVoter() bool {
	return slices.ContainsFunc(g.view.Voters(), lease.IsStored)
}

func isStored(s raft.Server) bool { return lease.IsStored(s.ID) }

// initialConfiguration returns the configuration in the first entry of a group's log.
func initialConfiguration(g cluster.Group) (c raft.Configuration) {
	for _, f := range g.Founders {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(f.ID), Address: raft.ServerAddress(f.Address)})
	}
	return c
}
