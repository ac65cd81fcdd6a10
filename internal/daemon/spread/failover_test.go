package spread

import (
	"testing"
	"time"
)

// settled runs test on b, which has long been a member and has seen the holders.
func settled(t *testing.T, holders string, test func(m *model)) {
	t.Helper()
	inCluster(t, "b", holders, func(m *model) {
		m.start(true)
		m.wantTaken(soon, "at first")
		test(m)
	})
}

func (m *model) move(to string, groups ...int) {
	for _, i := range groups {
		m.groups[i].leader = to
	}
}

func TestUnevenFailoverIsCorrectedWithAGroupThatHasJustMoved(t *testing.T) {
	settled(t, "cccbbbaaa", func(m *model) {
		m.groups[6].delay = time.Hour
		m.change("a", unreachable)
		m.move("c", 6, 7, 8)
		m.wantTaken(detect, "after the failover", "g6")
		m.move("c", 6)
		m.wantTaken(soon, "after an operator has moved it back")
	})
}

func TestCorrectionWaitsForTheLastFailover(t *testing.T) {
	settled(t, "cccbbbaaa", func(m *model) {
		m.change("a", unreachable)
		m.move("c", 7, 8)
		m.wantTaken(soon, "while g6 is failing over")
		m.move("b", 6)
		m.wantTaken(soon, "with 5 and 4")
	})
}

// A new leader counts the old one as reachable for detect.
func TestCorrectionFollowsALateSignOfTheFailure(t *testing.T) {
	settled(t, "cccbbbaaa", func(m *model) {
		m.move("c", 6, 7, 8)
		m.wantTaken(detect, "while a seems to be up")
		m.change("a", unreachable)
		m.wantTaken(soon, "when it is down", "g6")
	})
}

func TestSwitchoversAreNotCorrected(t *testing.T) {
	settled(t, "cccbbbaaa", func(m *model) {
		m.move("c", 6, 7, 8)
		m.wantTaken(time.Minute, "after the switchovers")
		m.change("a", unreachable)
		m.wantTaken(soon, "after their old holder has gone down")
	})
}

func TestFailoverIsCorrectedOnce(t *testing.T) {
	settled(t, "cccbbbaaa", func(m *model) {
		m.change("a", unreachable)
		m.move("c", 6, 7)
		m.move("b", 8)
		m.wantTaken(detect, "with 5 and 4")
		m.move("c", 3)
		m.wantTaken(soon, "after an operator has moved another group")
	})
}

func TestFailoverThatTakesLongIsCorrected(t *testing.T) {
	settled(t, "cccbbbaaa", func(m *model) {
		m.change("a", unreachable)
		for _, e := range m.groups[6:] {
			e.leader, e.unheld = "", time.Hour
		}
		m.wantTaken(time.Minute, "without leaders")
		m.move("c", 7, 8)
		m.wantTaken(soon, "although g6 has no leader", "g7")
	})
}
