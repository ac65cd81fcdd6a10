package cluster

import "slices"

// GroupInfo is a group of VIPs with its own Raft log, lease and holder. The cluster
// bootstraps a group exactly once, when a member first configures it, because a
// second log could elect a second holder.
type GroupInfo struct {
	ID       string    `json:"id"` // random
	Name     string    `json:"name"`
	Founders []Founder `json:"founders"`         // the cluster's voters at bootstrap
	Rested   []string  `json:"rested,omitempty"` // member IDs when the group last became dormant, see [State.Rests]

	// MissedFreezes counts the cluster-wide freezes and thaws that occurred while
	// the group was dormant or before it was bootstrapped. The group's leader
	// catches up, see [State.FreezesSeen].
	MissedFreezes uint64 `json:"missed_freezes,omitempty"`
}

// Founder is one of a group's initial voters: a host or an object-store
// witness.
type Founder struct {
	ID      string `json:"id"`
	Address string `json:"address"`
}

// Group returns the named group.
func (s State) Group(name string) (GroupInfo, bool) {
	i := slices.IndexFunc(s.Groups, func(g GroupInfo) bool { return g.Name == name })
	if i < 0 {
		return GroupInfo{}, false
	}
	return s.Groups[i], true
}

// Unfounded returns the names of configured groups that have not been
// bootstrapped yet.
func (s State) Unfounded() []string {
	var names []string
	for _, m := range s.Members {
		names = append(names, m.Groups...)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool {
		_, founded := s.Group(name)
		return founded
	})
}

// Abandoned reports whether no member configures the group or claims an address
// in it.
func (s State) Abandoned(group string) bool {
	configured := slices.ContainsFunc(s.Members, func(m Member) bool { return slices.Contains(m.Groups, group) })
	claimed := slices.ContainsFunc(s.Claims, func(c Claim) bool { return len(c.Addresses[group]) > 0 })
	return !configured && !claimed
}

// Rests reports whether the group with this ID is dormant, so that no member
// runs it: it is abandoned and its membership matches the cluster's. A
// membership change wakes it, because applying the change takes the previous
// members.
func (s State) Rests(id string) bool {
	i := slices.IndexFunc(s.Groups, func(g GroupInfo) bool { return g.ID == id })
	return i >= 0 && s.Abandoned(s.Groups[i].Name) && s.Leaving == "" && slices.Equal(s.Groups[i].Rested, s.ids())
}

// ids returns the sorted IDs of all members.
func (s State) ids() (all []string) {
	for _, m := range s.Members {
		all = append(all, m.ID)
	}
	slices.Sort(all)
	return all
}

// AtRest returns g marked as dormant with the current members.
func (s State) AtRest(g GroupInfo) GroupInfo {
	g.Rested = s.ids()
	return g
}

// withGroup returns s with g added. Of an existing group, it only updates
// Rested.
func (s State) withGroup(g GroupInfo) State {
	i := slices.IndexFunc(s.Groups, func(o GroupInfo) bool { return o.Name == g.Name })
	s.Groups = slices.Clone(s.Groups)
	if i < 0 {
		if s.Frozen != nil {
			g.MissedFreezes = 1
		}
		s.Groups = append(s.Groups, g)
	} else if s.Groups[i].ID == g.ID {
		s.Groups[i].Rested = g.Rested
	}
	return s
}

// withFreeze returns s after a freeze or, if f is nil, a thaw.
func (s State) withFreeze(f *Freeze, seen uint64) State {
	s.Frozen = f
	s.FreezesSeen = max(s.FreezesSeen, seen)
	s.Groups = slices.Clone(s.Groups)
	for i, g := range s.Groups {
		if s.Abandoned(g.Name) {
			s.Groups[i].MissedFreezes++
		}
	}
	return s
}
