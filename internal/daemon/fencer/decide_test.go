package fencer

import (
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/fence"
)

func TestDecide(t *testing.T) {
	contest := func(first bool, silent time.Duration) Case {
		return Case{Contest: &Contest{Agreed: true, First: first, Silent: silent, Detect: time.Second, OwnWait: 5 * time.Second, PeerWait: time.Minute}}
	}
	for name, c := range map[string]struct {
		Case
		want Verdict
	}{
		"a crash":               {Case{}, Due},
		"nothing to start":      {Case{Needless: true, Unhealthy: true, CutOff: true}, Needless},
		"a start":               {Case{Unmet: true}, Unmet},
		"a failed check":        {Case{Unhealthy: true, CutOff: true}, Unhealthy},
		"a dead port":           {Case{CutOff: true}, CutOff},
		"an open request":       {Case{Targeted: true}, Targeted},
		"a dead device":         {Case{Device: errors.New("no route")}, NoDevice},
		"a short outage":        {Case{Outage: 5 * time.Second, Recovered: 5*time.Second - 1}, Returning},
		"as long after it":      {Case{Outage: 5 * time.Second, Recovered: 5 * time.Second}, Due},
		"a long outage":         {Case{Outage: time.Hour, Recovered: 20*time.Second - 1}, Returning},
		"20 s after it":         {Case{Outage: time.Hour, Recovered: 20 * time.Second}, Due},
		"no agreement":          {Case{Contest: &Contest{First: true}}, NoOrder},
		"the first, too early":  {contest(true, time.Second-1), NoTurn},
		"the first":             {contest(true, time.Second), Due},
		"the first, too late":   {contest(true, 4*time.Second), NoTurn},
		"the second, too early": {contest(false, 11*time.Second-1), NoTurn},
		"the second":            {contest(false, 11*time.Second), Due},
	} {
		if got := Decide(c.Case); got != c.want {
			t.Errorf("%s: the verdict is %d, want %d", name, got, c.want)
		}
	}
}

func TestTurnsLeaveEachRequestItsHorizon(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	upTo := func(d time.Duration) time.Duration { return time.Duration(1 + rng.Int64N(int64(d))) }
	for range 1000 {
		detect := upTo(10 * time.Second)
		a := pair.Rank{Name: "a", Priority: rng.IntN(2), InGroups: rng.IntN(2), Horizon: upTo(5 * time.Minute)}
		b := pair.Rank{Name: "b", Priority: rng.IntN(2), InGroups: rng.IntN(2), Horizon: upTo(5 * time.Minute)}
		turn := func(own, peer pair.Rank, silent time.Duration) time.Duration {
			s := pair.Status{Rank: own, Silent: silent}
			s.Theirs.Rank = peer
			return contestOf(s, detect, nil).Turn()
		}
		ofA := turn(a, b, upTo(upTo(time.Hour)))
		ofB := turn(b, a, ofA)
		if gap := ofB - ofA - turnTime - detect; gap < a.Horizon || gap > a.Horizon+70*time.Second {
			t.Fatalf("%+v has its turn at %s, and %+v at %s", a, ofA, b, ofB)
		}
	}
}

func TestContestFollowsTheFiles(t *testing.T) {
	file := new(config.Config)
	file.Node.Name = "vm1"
	file.Node.Priority = 100
	file.Hooks.Agent = &fence.Device{Timeout: time.Minute, PriorityDelay: 5 * time.Second}
	for name, c := range map[string]struct {
		peer pair.Rank
		want Contest
	}{
		"a higher priority": {pair.Rank{Name: "vm2", Priority: 101}, Contest{OwnWait: 5 * time.Second, PeerWait: time.Minute}},
		"one in a group":    {pair.Rank{Name: "vm2", Priority: 100, InGroups: 101}, Contest{OwnWait: 5 * time.Second, PeerWait: time.Minute}},
		"the same":          {pair.Rank{Name: "vm2", Priority: 100, InGroups: 100}, Contest{First: true, OwnWait: 5 * time.Second, PeerWait: time.Minute}},
		"an earlier name":   {pair.Rank{Name: "vm0", Priority: 100, InGroups: 100}, Contest{OwnWait: 5 * time.Second, PeerWait: time.Minute}},
		"no rank":           {pair.Rank{}, Contest{OwnWait: 5 * time.Second, PeerWait: 5 * time.Second}},
	} {
		s := pair.Status{Rank: RankOf(file)}
		s.Theirs.Rank = c.peer
		if got := contestOf(s, 0, file); *got != c.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

// The peer of a host that has sent no rank goes by the IDs, so that host must too.
func TestContestGoesByTheIDsUntilThisHostHasARank(t *testing.T) {
	file := new(config.Config)
	file.Hooks.Agent = &fence.Device{Timeout: time.Minute}
	for _, lower := range []bool{false, true} {
		s := pair.Status{Lower: lower}
		s.Theirs.Rank = pair.Rank{Name: "vm2", Priority: 100, Horizon: time.Minute}
		want := Contest{First: lower, OwnWait: time.Minute, PeerWait: time.Minute}
		if got := contestOf(s, 0, file); *got != want {
			t.Errorf("got %+v, want %+v", *got, want)
		}
	}
}

func TestRankIsZeroWithoutAFenceAgent(t *testing.T) {
	file := new(config.Config)
	file.Node.Name = "vm1"
	file.Hooks.Fence = []string{"fence"}
	if got := RankOf(file); !got.IsZero() {
		t.Errorf("got %+v", got)
	}
}
