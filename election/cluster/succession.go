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
