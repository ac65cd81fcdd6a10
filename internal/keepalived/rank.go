package keepalived

import (
	"cmp"
	"slices"
)

// This file converts priority and state into a rank, the priority in vipd.
//
// In keepalived, state MASTER only shortens a host's first wait. So that host wins when all start together, but it
// takes nothing from a running master of the same priority. vipd has no initial state. A higher rank without preempt
// has the same effect, but only if the host has no other reason to preempt.

// assignRanks sets each host's rank, in keepalived's order. With weights the distances matter, so the numbers stay.
func (g *group) assignRanks() {
	weighted := g.tracks(isWeighted)
	order := g.present()
	lowest := slices.MinFunc(order, comparePriorities).lead().priority
	for _, m := range order {
		in := m.lead()
		hasEqual := slices.ContainsFunc(order, func(o *member) bool { return o.lead().priority == in.priority && !o.lead().master })
		m.winsTie = in.master && hasEqual && in.priority == lowest && !weighted
	}
	compare := func(a, b *member) int {
		bonus := map[bool]int{true: 1}
		return cmp.Or(comparePriorities(a, b), cmp.Compare(bonus[a.winsTie], bonus[b.winsTie]))
	}
	slices.SortStableFunc(order, compare)
	for i, m := range order {
		m.rank = m.lead().priority
		if i > 0 && !weighted {
			m.rank = max(m.rank, order[i-1].rank+compare(m, order[i-1]))
		}
	}
	for i, m := range slices.Backward(order) {
		m.rank = min(m.rank, maxPriority)
		if i+1 < len(order) && !weighted {
			m.rank = min(m.rank, order[i+1].rank-compare(order[i+1], m))
		}
	}
}

// lead returns the instance that decides the priority.
func (m *member) lead() *instance { return m.instances[0] }

func comparePriorities(a, b *member) int { return cmp.Compare(a.lead().priority, b.lead().priority) }

// mayReach reports whether another host's weights can raise it to the rank of top.
func (g *group) mayReach(top *member) bool {
	for _, m := range g.present() {
		highest := m.rank
		for _, t := range m.trackers {
			if t.reverse {
				highest += max(-t.weight, 0)
			} else {
				highest += max(t.weight, 0)
			}
		}
		if comparePriorities(m, top) < 0 && highest >= top.rank {
			return true
		}
	}
	return false
}

// rivalAtStart returns a host that vipd may prefer to m when all start together, although keepalived lets m win by
// its state MASTER and keep the VIP. It returns nil if there is none.
func (g *group) rivalAtStart(m *member) *member {
	if !m.lead().master {
		return nil
	}
	for _, o := range g.present() {
		takesOver := o.lead().preempt && comparePriorities(o, m) > 0
		if !o.lead().master && o.rank >= m.rank && !takesOver {
			return o
		}
	}
	return nil
}

// otherOwner returns another host that has the priority 255 like m, or nil.
func (g *group) otherOwner(m *member) *member {
	for _, o := range g.present() {
		if o != m && o.lead().priority == ownerPriority && m.lead().priority == ownerPriority {
			return o
		}
	}
	return nil
}

// priority sets the priority of the host in m. key is the full key, for the report.
func (s section) priority(m mapping, key string) {
	lead := s.lead()
	m.set("priority", s.rank, lead.last("priority"))
	for _, in := range s.instances {
		line := in.last("priority")
		if line.missing() && in.priority != s.rank {
			line = in.statement
		}
		switch owner := s.otherOwner(s.member); {
		case in.priority != lead.priority:
			line.changed("%s: %d: the group has one priority, that of %s", key, s.rank, lead.value()).review()
		case owner != nil:
			line.changed("%s: %d. %s has 255 too, and under keepalived an owner that returns may take the VIP back; in vipd it does not",
				key, s.rank, owner.host.name).review()
		case in.priority > s.rank && s.group.mayReach(s.member):
			line.changed("%s: %d, the highest in vipd, which another host can reach too; lower that host's priority or weights", key, s.rank).review()
		case s.winsTie:
			line.changed("%s: %d with preempt: false, so that the host with state MASTER wins among equals and takes nothing back", key, s.rank)
		case in.priority < s.rank:
			line.changed("%s: %d, to stay above the host with state MASTER", key, s.rank)
		case in.priority > s.rank:
			line.changed("%s: %d, because the highest in vipd is %d", key, s.rank, maxPriority)
		}
		in.last("priority").taken("%s", key)
		s.explainState(in)
	}
}

func (s section) explainState(in *instance) {
	rival := s.rivalAtStart(s.member)
	for _, state := range in.all("state") {
		if rival == nil {
			state.changed("vipd has no initial state: the priorities decide")
			continue
		}
		state.changed("vipd has no initial state, so %s may hold instead when the hosts start together; "+
			"if that matters, give this host the higher priority and preempt: false", rival.host.name).review()
	}
}
