package spread

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

const soon = 5 * time.Second

func unreachable(m *cluster.MemberStatus) { m.Contact = 2 * detect }

// successors returns the first letter of the successor that this host names in each group, or a dash.
func (m *model) successors() (letters string) {
	for _, e := range m.groups {
		letters += (e.member(m.self).Successor + "----")[3:4]
	}
	return letters
}

func (m *model) wantSuccessors(when, want string) {
	m.t.Helper()
	if m.run(soon); m.successors() != want {
		m.t.Errorf("%s, the successors are %s, want %s", when, m.successors(), want)
	}
}

func TestFrozenGroupStaysAndCountsAsLoad(t *testing.T) {
	inCluster(t, "b", "aaa", func(m *model) {
		m.groups[0].frozen, m.groups[1].frozen = true, true
		m.wantTaken(soon, "with two frozen groups", "g2")
	})
}

func TestHostThatCannotTakeOverGetsNoShare(t *testing.T) {
	for name, fault := range map[string]func(*cluster.MemberStatus){
		"unreachable":     unreachable,
		"never heard":     func(m *cluster.MemberStatus) { m.Contact = -1 },
		"unhealthy":       func(m *cluster.MemberStatus) { m.Healthy = false },
		"other addresses": func(m *cluster.MemberStatus) { m.Addresses = []string{"other"} },
		"lower priority":  func(m *cluster.MemberStatus) { m.Priority = 1 },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, "b", "aaaaaa", func(m *model) {
				m.change("c", fault)
				m.wantTaken(soon, "without c", "g0", "g1", "g2")
			})
			inCluster(t, "a", "aaaa", func(m *model) {
				m.change("c", fault)
				m.wantSuccessors("without c", "bbbb")
			})
		})
	}
}

func TestHostWithoutAVoteIsNoSuccessor(t *testing.T) {
	inCluster(t, "a", "aa", func(m *model) {
		m.change("b", func(s *cluster.MemberStatus) { s.Voter = false })
		m.wantSuccessors("without the vote of b", "cc")
	})
}

func TestGroupWithoutSpreadStaysAndCountsAsLoad(t *testing.T) {
	inCluster(t, "b", "aaa", func(m *model) {
		m.groups[0].spread, m.groups[1].spread = false, false
		m.change("b", func(s *cluster.MemberStatus) { s.Preempt = true })
		m.wantTaken(soon, "with two groups without the key", "g2")
	})
}

func TestGroupIsALoadOnlyWithAVIPOrAService(t *testing.T) {
	for _, noAddress := range []bool{false, true} {
		inCluster(t, "b", "aa", func(m *model) {
			if m.groups[0].setAddresses(nil, noAddress); noAddress {
				m.wantTaken(soon, "with a group without an address", "g0")
			} else {
				m.wantTaken(soon, "with an empty default group")
			}
		})
	}
}

func TestGroupOfAFailingHolderCountsForItsSuccessor(t *testing.T) {
	for name, fault := range map[string]func(*cluster.MemberStatus){"unreachable": unreachable, "unhealthy": func(m *cluster.MemberStatus) { m.Healthy = false }} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, "b", "aac", func(m *model) {
				m.change("c", func(s *cluster.MemberStatus) { fault(s); s.Successor = "id-b" })
				m.wantTaken(soon, "while it is about to get g2")
				m.change("c", func(s *cluster.MemberStatus) { s.Successor = "" })
				m.wantTaken(soon, "while c names nobody", "g0")
			})
		})
	}
}

func TestGroupBetweenTwoHoldersIsAwaitedBriefly(t *testing.T) {
	inCluster(t, "b", "aaa", func(m *model) {
		m.groups[2].leader = ""
		m.wantTaken(soon, "during a failover")
		m.groups[2].unheld = 2 * detect
		m.wantTaken(soon, "during an outage", "g0")
	})
}

func TestSuccessorsEvenOutTheLoadAndAreKept(t *testing.T) {
	inCluster(t, "a", "aaab", func(m *model) {
		m.wantSuccessors("at first", "ccb-")
		m.groups[0].member("a").Successor, m.groups[2].member("a").Successor = "id-b", "id-c"
		m.wantSuccessors("after an equally good choice", "bcc-")
	})
}

func TestSuccessorsAreWithdrawnWithoutACandidate(t *testing.T) {
	inCluster(t, "a", "aa", func(m *model) {
		m.wantSuccessors("at first", "cb")
		m.change("b", unreachable)
		m.change("c", unreachable)
		m.wantSuccessors("alone", "--")
	})
}

func TestSuccessorIsAHealthyHostOfTheHighestPriority(t *testing.T) {
	inCluster(t, "a", "aa", func(m *model) {
		m.change("b", func(s *cluster.MemberStatus) { s.Priority = 1 })
		m.wantSuccessors("with b at a low priority", "cc")
		for _, name := range []string{"b", "c"} {
			m.change(name, func(s *cluster.MemberStatus) { s.Healthy = false })
		}
		m.wantSuccessors("without a healthy host", "--")
	})
}

func TestMemberThatTheContactsLackIsNoSuccessor(t *testing.T) {
	inCluster(t, "a", "aaa", func(m *model) {
		m.groups[0].members = m.groups[0].members[:2]
		m.wantSuccessors("after c has left the default group", "bbb")
	})
}

func TestGroupOfAFailingHolderWithoutASuccessorCountsForTheHolder(t *testing.T) {
	inCluster(t, "c", "aac", func(m *model) {
		m.groups[2].member("c").Healthy, m.groups[2].spread = false, false
		m.change("b", unreachable)
		m.wantTaken(soon, "while it still holds g2")
	})
}
