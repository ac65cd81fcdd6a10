package cluster

import (
	"slices"

	"github.com/vipd/vipd/internal/hint"
)

// Ranked returns all members in the order in which an election prefers them as successors of the leader. Whoever names a
// successor filters this list, and does not sort it.
func (s Status) Ranked() []MemberStatus {
	ranked := slices.Clone(s.Members)
	slices.SortStableFunc(ranked, func(a, b MemberStatus) int {
		return s.Leader.CompareSuccessors(a.Beside(s.Leader), b.Beside(s.Leader))
	})
	return ranked
}

// best returns the best member, other than the leader, that has no obstacle.
func (s *Status) best() (Member, bool) {
	for _, m := range s.Ranked() {
		if what, _ := m.Obstacle(s.Detect); what == "" && m.ID != s.Leader.ID {
			return m.Member, true
		}
	}
	return Member{}, false
}

// CheckVoluntary returns an error if a move that nothing forces would go to a member that cannot serve. target is a name or
// an ID, or empty for the best member.
func (s Status) CheckVoluntary(target string) error {
	to, _ := s.best()
	if target != "" {
		to = Member{}
		if i := slices.IndexFunc(s.Members, func(m MemberStatus) bool { return m.Name == target || m.ID == target }); i >= 0 {
			to = s.Members[i].Member
		}
	}
	if to.NoService == "" {
		return nil
	}
	return hint.New(to.Name+" would not serve the clients: "+to.NoService, "fix that first; `vipd pause` on the holder moves the VIP in any case")
}

// Preempts reports whether m, if it is configured to preempt, takes over from holder now. heldDown says
// that m is in its hold-down, see [History.HoldDown].
//
// With weighted checks, preemption is the failover. So the hold-down and an earlier failure of m's service
// protect only a holder whose checks are as good as m's.
func (m Member) Preempts(holder Member, heldDown bool) bool {
	failedRecently := heldDown || m.ServiceFailed
	return m.Outranks(holder) && m.CanServe() && (!failedRecently || m.Relieves(holder))
}

// CanServe reports whether m could start the service at once, and would then serve clients.
func (m Member) CanServe() bool { return m.SlowHook == "" && m.NoService == "" }

// Relieves reports whether a weighted check fails on holder and not on m. m need not have that check: often
// only the preferred host tracks the service.
func (m Member) Relieves(holder Member) bool {
	return slices.ContainsFunc(holder.Checks, func(c Check) bool {
		return c.Weight != 0 && !c.Healthy && !slices.ContainsFunc(m.Checks, func(own Check) bool { return own.Name == c.Name && !own.Healthy })
	})
}

// risk ranks equally healthy members by how likely clients are to be served there, 0 being the best.
func (m Member) risk() int {
	switch {
	case m.NoService != "":
		return 4
	case m.Cloud.Interrupts:
		return 3
	case m.SlowHook != "":
		return 2
	case m.ServiceFailed:
		return 1
	}
	return 0
}
