package spread

import (
	"slices"

	"github.com/vipd/vipd/election/cluster"
)

// view is a group as one host sees it.
type view struct {
	Local
	status    cluster.Status
	reachable func(id string) bool
}

// counts reports whether the group is a load on its leader. The default group has no VIP if all are in named groups.
func (v view) counts() bool { return len(v.status.Leader.Addresses) > 0 || v.status.Leader.NoAddress }

// isChanging reports whether the group is between two holders.
func (v view) isChanging() bool {
	return v.status.Leader.ID == "" && v.status.Unheld < 2*v.status.Detect
}

// candidates returns the members that could take over now, the best first.
func (v view) candidates() (all []cluster.Member) {
	for _, s := range v.status.Members {
		if m := s.Beside(v.status.Leader); m.ID != v.status.Leader.ID && s.Voter && m.Healthy && v.reachable(m.ID) {
			all = append(all, m)
		}
	}
	slices.SortFunc(all, cluster.Compare)
	return all
}

// equalTo returns the names of those members that rank like m.
func equalTo(m cluster.Member, members []cluster.Member) (names []string) {
	for _, other := range members {
		m.Name = other.Name
		if cluster.Compare(m, other) == 0 {
			names = append(names, other.Name)
		}
	}
	return names
}

// group returns the input of a plan. A group whose holder is about to lose it counts for its successor, so that
// nobody evens out a state that is only passing.
func (v view) group() Group {
	holder := v.status.Leader
	switch {
	case !holder.Healthy || !v.reachable(holder.ID):
		return Group{Name: v.Name, Holder: v.nameOf(holder.Successor, holder.Name)}
	case !v.Spread || v.status.Frozen != nil:
		return Group{Name: v.Name, Holder: holder.Name}
	}
	return Group{Name: v.Name, Holder: holder.Name, Equals: equalTo(holder, v.candidates())}
}

// succession returns the input of [Successors].
func (v view) succession() Succession {
	s := Succession{Name: v.Name, Named: v.nameOf(v.self().Successor, "")}
	if all := v.candidates(); len(all) > 0 {
		s.Candidates = equalTo(all[0], all)
	}
	return s
}

func (v view) find(is func(cluster.MemberStatus) bool) cluster.MemberStatus {
	if i := slices.IndexFunc(v.status.Members, is); i >= 0 {
		return v.status.Members[i]
	}
	return cluster.MemberStatus{}
}

func (v view) self() cluster.MemberStatus {
	return v.find(func(m cluster.MemberStatus) bool { return m.ID == v.status.ID })
}

func (v view) nameOf(id, otherwise string) string {
	if m := v.find(func(m cluster.MemberStatus) bool { return m.ID == id }); m.ID != "" {
		return m.Name
	}
	return otherwise
}

func (v view) idOf(name string) string {
	return v.find(func(m cluster.MemberStatus) bool { return m.Name == name }).ID
}

// awaitsVoter reports whether a running member of the cluster has no vote in the group yet.
func (v view) awaitsVoter(top view) bool {
	return slices.ContainsFunc(top.status.Members, func(member cluster.MemberStatus) bool {
		return v.reachable(member.ID) && !v.find(func(m cluster.MemberStatus) bool { return m.ID == member.ID }).Voter
	})
}

// isComplete reports whether the group has a leader, and all of that many members have a vote and are ready.
func (v view) isComplete(members int) bool {
	return v.status.Leader.ID != "" && len(v.status.Members) == members && !slices.ContainsFunc(v.status.Members, func(m cluster.MemberStatus) bool {
		return !m.Voter || !v.reachable(m.ID) || (!m.Healthy && !m.Witness)
	})
}
