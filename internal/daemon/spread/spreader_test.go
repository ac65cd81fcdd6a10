package spread

import (
	"errors"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

func preempts(m *cluster.MemberStatus) { m.Preempt = true }

func (m *model) giveAllTo(holder string) {
	for _, e := range m.groups {
		e.leader = holder
	}
}

func TestNewMemberTakesItsShareOnce(t *testing.T) {
	inCluster(t, "b", "aaaaaa", func(m *model) {
		m.wantTaken(soon, "after its join", "g0", "g2") // g1 and g3 are for c
		m.giveAllTo("a")
		m.wantTaken(soon, "after an operator has moved them back")
	})
}

func TestHostThatReturnsTakesOnlyGroupsThatAreNewToIt(t *testing.T) {
	inCluster(t, "b", "aaa", func(m *model) {
		m.start(true)
		m.wantTaken(soon, "after its return")
		m.Begin("g2")
		m.groups[0].delay = time.Hour
		m.wantTaken(soon, "after it has begun g2", "g2")
	})
}

func TestSpreadBeginsAndEndsWithItsKey(t *testing.T) {
	set := func(m *model, spread bool) {
		for _, e := range m.groups {
			e.spread = spread
		}
	}
	inCluster(t, "b", "aaa", func(m *model) {
		set(m, false)
		m.start(true)
		if m.wantTaken(soon, "without the key"); m.groups[0].asked > 0 {
			m.t.Error("the leader is asked although no group has the key")
		}
		set(m, true)
		m.wantTaken(soon, "with the key", "g0")
		m.wantSuccessors("with the key", "c--")
		set(m, false)
		m.wantSuccessors("after the key is removed", "---")
	})
}

func TestSpreaderPollsOnlyWhileSpreadIsInUse(t *testing.T) {
	inCluster(t, "b", "b", func(m *model) {
		if !m.isInUse() {
			m.t.Error("it does not poll before its first look")
		}
		m.wantSuccessors("with the key", "a")
		m.groups[0].spread = false
		if !m.isInUse() {
			m.t.Error("it does not poll although it has a successor to withdraw")
		}
		m.wantSuccessors("after the key is removed", "-")
		if m.isInUse() {
			m.t.Error("it polls without the key")
		}
	})
}

func TestHostThatPreemptsWaitsForItsDelayAndHoldDown(t *testing.T) {
	inCluster(t, "b", "aaa", func(m *model) {
		m.start(true)
		m.change("b", preempts)
		for _, e := range m.groups {
			e.delay = 2 * soon
		}
		m.groups[2].heldDown = true
		m.wantTaken(4*soon, "during its hold-down")
		for range 2 {
			m.groups[2].heldDown = false
			m.wantTaken(2*soon-time.Second, "during the delay")
			m.wantTaken(soon, "after the delay", "g0")
			m.giveAllTo("a")
		}
	})
}

func TestNewMemberDoesNotWaitForThePreemptDelay(t *testing.T) {
	inCluster(t, "b", "aaa", func(m *model) {
		m.groups[0].delay = time.Hour
		m.wantTaken(soon, "after its join", "g0")
	})
}

func TestRefusedSwitchoverIsRepeatedAfterAPause(t *testing.T) {
	inCluster(t, "b", "aaa", func(m *model) {
		m.refuse = errors.New("a drill is in progress")
		m.wantTaken(retryInterval-time.Second, "at first", "g0")
		m.wantTaken(soon, "after the pause", "g0")
	})
}

func TestHostDecidesNothingWithoutTheLeadersContacts(t *testing.T) {
	inCluster(t, "b", "aaa", func(m *model) {
		m.groups[0].silent = true
		m.wantTaken(2*startupTime, "without an answer")
		m.groups[0].silent = false
		m.wantTaken(soon, "with an answer", "g0")
	})
	inCluster(t, "b", "aaaaab", func(m *model) {
		m.groups[0].silent = true
		m.wantTaken(soon, "with its own contacts", "g1")
	})
}

func TestNewMemberWaitsForTheVotesOfRunningHosts(t *testing.T) {
	inCluster(t, "b", "aaaa", func(m *model) {
		m.groups[3].member("c").Voter = false
		m.wantTaken(startupTime-soon, "while c is joining")
		m.wantTaken(2*soon, "when that takes too long", "g0")
	})
	inCluster(t, "b", "aa", func(m *model) {
		m.groups[1].member("c").Voter = false
		m.change("c", unreachable)
		m.wantTaken(soon, "while c is down", "g0")
	})
}

// The groups are even at first. Then a takes the group of b, as it may while a cluster forms.
func TestShareIsFinalOnceAllMembersAreReady(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*model)
		wait   time.Duration
		final  bool
	}{
		"all are ready":          {func(*model) {}, soon, true},
		"one is a witness":       {func(m *model) { m.change("c", func(s *cluster.MemberStatus) { s.Healthy, s.Witness = false, true }) }, soon, true},
		"one is unhealthy":       {func(m *model) { m.groups[1].member("c").Healthy = false }, soon, false},
		"one is unreachable":     {func(m *model) { m.change("c", unreachable) }, soon, false},
		"one has no vote":        {func(m *model) { m.groups[1].member("c").Voter = false }, soon, false},
		"one is leaving":         {func(m *model) { m.groups[0].members = m.groups[0].members[:2] }, soon, false},
		"a group is unheld":      {func(m *model) { m.groups[1].leader, m.groups[1].unheld = "", time.Hour }, soon, false},
		"one stays away":         {func(m *model) { m.change("c", unreachable) }, startupTime + soon, true},
		"this host is unhealthy": {func(m *model) { m.change("b", func(s *cluster.MemberStatus) { s.Healthy = false }) }, startupTime + soon, false},
		"this host lacks votes":  {func(m *model) { m.change("b", func(s *cluster.MemberStatus) { s.Voter = false }) }, startupTime + soon, false},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, "b", "ab", func(m *model) {
				ready := m.groups[1].withContacts().Members
				first := m.groups[0].withContacts().Members
				test.change(m)
				m.wantTaken(test.wait, "while the groups are even")
				m.groups[0].members, m.groups[1].members = first, ready
				if m.giveAllTo("a"); test.final {
					m.wantTaken(soon, "afterwards")
				} else {
					m.wantTaken(soon, "afterwards", "g0")
				}
			})
		})
	}
}

func TestColdStartGivesEachHostItsShareAgain(t *testing.T) {
	inCluster(t, "b", "aaa", func(m *model) {
		m.start(true)
		leader := m.groups[0].member("a")
		leader.ColdStart = true
		m.wantTaken(settleTime/2, "at the first report, which may be an old one")
		leader.ColdStart = false
		m.wantTaken(soon, "after it has proved old")
		leader.ColdStart = true
		m.wantTaken(soon, "after a cold start", "g0")
	})
}

func TestColdStartIsReportedUntilTheGroupsAreEven(t *testing.T) {
	reports := func(m *model, d time.Duration, when string, want bool) {
		m.t.Helper()
		if m.run(d); m.groups[0].member("a").ColdStart != want || m.groups[1].member("a").ColdStart {
			m.t.Errorf("%s: want a report in the default group: %t, and none in the other", when, want)
		}
	}
	cold := func(holders string, test func(*model)) {
		inCluster(t, "a", holders, func(m *model) {
			m.groups[0].cold, m.groups[1].cold = true, true
			test(m)
		})
	}
	cold("aa", func(m *model) {
		reports(m, soon, "while a holds all", true)
		m.groups[1].leader = "b"
		reports(m, soon, "once they are even", false)
	})
	cold("ab", func(m *model) {
		m.change("c", unreachable)
		reports(m, soon, "while a host is missing", true)
		reports(m, startupTime, "if it stays away", false)
	})
	cold("abc", func(m *model) {
		m.start(true)
		m.groups = m.groups[:2]
		reports(m, soon, "while a group does not run yet", true)
	})
	cold("ab", func(m *model) {
		m.groups[0].spread = false
		m.groups[0].setAddresses(nil, false)
		reports(m, soon, "with an empty default group", false)
	})
	inCluster(t, "a", "aa", func(m *model) { reports(m, soon, "after a warm start", false) })
}

func TestSuccessorsAllowForAGroupWithoutSpread(t *testing.T) {
	inCluster(t, "a", "aa", func(m *model) {
		m.groups[0].spread = false
		m.wantSuccessors("when g0 will go to b", "-c")
	})
}

func TestBurstOfChangesCausesOneLookAtOnceAndOneLater(t *testing.T) {
	for _, holders := range []string{"ab", "aa"} {
		inCluster(t, "c", holders, func(m *model) {
			if holders == "aa" {
				m.groups[1].leader = "" // a failover
			}
			for i := range 10 {
				time.AfterFunc(time.Duration(i)*settleTime/20, m.Wake)
			}
			if m.run(3 * settleTime); m.groups[0].asked != 2 {
				m.t.Errorf("%d looks", m.groups[0].asked)
			}
		})
	}
}

func TestHostLeavesTheOthersTheirShare(t *testing.T) {
	inCluster(t, "b", "aa", func(m *model) {
		m.start(true)
		m.Begin("g1")
		m.wantTaken(soon, "while c could take g0")
	})
}

func TestShareStaysOpenForAMinuteAfterTheLastMove(t *testing.T) {
	inCluster(t, "b", "ab", func(m *model) {
		m.change("c", unreachable)
		m.wantTaken(startupTime-soon, "while the groups are even")
		for range 2 {
			m.giveAllTo("a")
			m.wantTaken(2*soon, "when they are uneven again", "g0")
		}
	})
}

func TestEmptyGroupGetsNoSuccessorAndIsSpreadOnceItHasAVIP(t *testing.T) {
	inCluster(t, "a", "aa", func(m *model) {
		m.groups[0].setAddresses(nil, false)
		m.wantSuccessors("while g0 is empty", "-b")
	})
	inCluster(t, "b", "aa", func(m *model) {
		m.groups[0].setAddresses(nil, false)
		m.wantTaken(soon, "while g0 is empty")
		m.groups[0].setAddresses([]string{"g0"}, false)
		m.wantTaken(soon, "once it has a VIP", "g0")
	})
}
