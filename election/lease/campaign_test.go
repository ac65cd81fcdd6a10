package lease

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

const defaultDetect = 500 * time.Millisecond

// campaigns returns the campaigns of the members at an election, on one clock. ids has the best
// member first.
func campaigns(clock *Instant, ids ...raft.ServerID) map[raft.ServerID]*campaign {
	all := make(map[raft.ServerID]*campaign)
	for _, id := range ids {
		all[id] = &campaign{
			self: id, detect: func() time.Duration { return defaultDetect }, now: func() Instant { return *clock },
			Order: func() []raft.ServerID { return ids }, Handicap: func() time.Duration { return 0 }, Grace: func() time.Duration { return 0 },
			heard: func() (Instant, raft.ServerID) { return 0, "" },
			lost:  func() (Instant, raft.ServerID) { return 0, "" },
		}
	}
	return all
}

func TestTheBetterMemberStandsFirst(t *testing.T) {
	clock := Instant(1)
	all := campaigns(&clock, "a", "b", "c")
	if a, b, c := all["a"].delay(), all["b"].delay(), all["c"].delay(); a != 0 || b <= a || c <= b {
		t.Errorf("the delays of a, b and c are %s, %s and %s", a, b, c)
	}
	all["a"].Handicap = func() time.Duration { return defaultDetect / 4 }
	if a, c := all["a"].delay(), all["c"].delay(); a <= c {
		t.Errorf("a, which is not well, stands after %s, and c after %s", a, c)
	}
}

// Two members that noticed the loss at once have each given the other a pre-vote.
func TestOfTwoThatGaveEachOtherAPreVoteTheBetterGoesFirst(t *testing.T) {
	clock := Instant(1)
	all := campaigns(&clock, "a", "b")
	if !all["a"].grant("b", false) || !all["b"].grant("a", false) {
		t.Fatal("a pre-vote was kept back, though nobody stands yet")
	}
	if !all["a"].takeFrom("b", "") {
		t.Error("a, the better one, does not use the pre-vote of b")
	}
	if all["b"].takeFrom("a", "") {
		t.Error("b uses the pre-vote of a, and splits the votes")
	}
}

func TestWhoGavePreVoteHoldsItsOwnBackForAMoment(t *testing.T) {
	clock := Instant(1)
	b := campaigns(&clock, "a", "b")["b"]
	if b.recentlyGranted() {
		t.Error("b holds back, though it has given nothing")
	}
	b.grant("a", false)
	if !b.recentlyGranted() {
		t.Error("b has just given a pre-vote, and asks for votes itself")
	}
	if clock = clock.Add(defaultDetect); b.recentlyGranted() {
		t.Error("b still holds back for a candidate that did not stand")
	}
}

func TestWhoIsAboutToAskForVotesGivesNoPreVote(t *testing.T) {
	clock := Instant(1)
	a := campaigns(&clock, "a", "b")["a"]
	if !a.takeFrom("b", "") {
		t.Fatal("a may not stand")
	}
	if a.grant("b", false) {
		t.Error("a has a pre-vote, and gives b one as well")
	}
	if clock = clock.Add(defaultDetect); !a.grant("b", false) {
		t.Error("a gives no pre-vote any more")
	}
}

// A worse member has noticed the loss before the best member.
func TestAWorseMemberWaitsForTheBestToNotice(t *testing.T) {
	lost := Instant(time.Hour)
	clock := lost.Add(defaultDetect - time.Millisecond)
	all := campaigns(&clock, "a", "b", "c")
	for _, one := range all {
		one.heard = func() (Instant, raft.ServerID) { return lost, "z" }
	}
	if all["a"].grant("b", false) || all["b"].grant("c", false) || all["c"].grant("b", false) {
		t.Error("a worse member has got a pre-vote before the best one could notice")
	}
	if !all["b"].grant("a", false) {
		t.Error("the best one is given none")
	}
	if clock = lost.Add(defaultDetect + defaultDetect/20); all["a"].grant("b", false) {
		t.Error("the best one gives a pre-vote while its own request may be on its way")
	}
	if !all["a"].grant("b", true) {
		t.Error("the best one cannot win with its log, and still gives none")
	}
	if all["b"].grant("c", false) {
		t.Error("b can't know yet that a does not stand")
	}
	if clock = lost.Add(defaultDetect + defaultDetect/5); all["b"].grant("c", false) || !all["c"].grant("b", false) {
		t.Error("a does not stand, and b is not next")
	}
	if clock = lost.Add(defaultDetect + 2*defaultDetect/5); !all["b"].grant("c", false) {
		t.Error("c is given none though nobody better stands")
	}
}

// The members find each other again after a loss of quorum. The lost leader has kept addresses and
// service, and should win.
func TestOthersWaitForALostLeaderThatKeepsAddressesAndService(t *testing.T) {
	const lost = Instant(time.Hour)
	tests := map[string]struct {
		grace, silence time.Duration // silence: until the members hear each other again
		waits          bool
	}{
		"the leader alone was lost":     {10 * defaultDetect, defaultDetect, false},
		"a loss of quorum":              {10 * defaultDetect, 4 * defaultDetect, true},
		"the leader keeps nothing":      {0, 4 * defaultDetect, false},
		"the leader has let go by now":  {10 * defaultDetect, 12 * defaultDetect, false},
		"the leader has just let go":    {2 * defaultDetect, 3 * defaultDetect, false},
		"the leader has just kept them": {2 * defaultDetect, 3*defaultDetect - time.Millisecond, true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			clock := lost.Add(test.silence)
			b := campaigns(&clock, "b", "c")["b"]
			b.Grace = func() time.Duration { return test.grace }
			b.lost = func() (Instant, raft.ServerID) { return lost, "a" }
			if !b.grant("a", false) {
				t.Error("the lost leader waits for itself")
			}
			for range 27 { // c asks again and again
				if b.grant("c", false) == test.waits {
					t.Errorf("after %s: waits %t", clock.Sub(lost), !test.waits)
				}
				clock = clock.Add(defaultDetect / 9)
			}
			if clock = clock.Add(defaultDetect / 9); !b.grant("c", false) {
				t.Error("the others wait for too long")
			}
		})
	}
}

func TestOneOfTwoCandidatesYieldsEvenIfTheirRankingsDiffer(t *testing.T) {
	ab, ba := []raft.ServerID{"a", "b"}, []raft.ServerID{"b", "a"}
	for _, c := range []struct {
		ofA, ofB []raft.ServerID
		want     raft.ServerID
	}{{ab, ab, "a"}, {ba, ba, "b"}, {ab, ba, "a"}, {ba, ab, "a"}} {
		clock := Instant(1)
		a, b := campaigns(&clock, c.ofA...)["a"], campaigns(&clock, c.ofB...)["b"]
		if !a.grant("b", false) || !b.grant("a", false) {
			t.Fatal("a pre-vote was refused")
		}
		if byA, byB := a.takeFrom("b", b.better("a")), b.takeFrom("a", a.better("b")); byA != (c.want == "a") || byB != (c.want == "b") {
			t.Errorf("rankings %v and %v: a stands %t, b stands %t, want only %s", c.ofA, c.ofB, byA, byB, c.want)
		}
	}
}

func TestLateHeartbeatDoesNotHideALossOfQuorum(t *testing.T) {
	for contact, waits := range map[time.Duration]bool{defaultDetect: true, 3 * defaultDetect: false} { // how long after the campaign it ends
		since := Instant(time.Hour)
		clock := since.Add(defaultDetect)
		b := campaigns(&clock, "b", "c")["b"]
		b.Grace = func() time.Duration { return time.Minute }
		b.lost = func() (Instant, raft.ServerID) { return since, "a" }
		b.begin()
		since = clock.Add(contact)
		clock = since.Add(defaultDetect)
		if b.begin(); b.grant("c", false) == waits {
			t.Errorf("contact for %s: waits %t", contact, !waits)
		}
	}
}

// The end of a partition delivers late acknowledgements, which renew the lease for a moment after Raft has stepped down.
func TestOldLeaderKeepsItsPreVoteAfterALateAcknowledgement(t *testing.T) {
	for grace, waits := range map[time.Duration]bool{time.Minute: true, 0: false} {
		acknowledged := Instant(time.Hour)
		clock := acknowledged.Add(defaultDetect)
		a := campaigns(&clock, "b", "c", "a")["a"]
		a.Grace = func() time.Duration { return grace }
		a.lost = func() (Instant, raft.ServerID) { return acknowledged, "a" }
		if a.grant("b", false) == waits {
			t.Errorf("grace %s: waits %t", grace, !waits)
		}
	}
}
