package lease

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// newPairBench returns the protocol of b, which leads term 7 of a pair.
func newPairBench(t *testing.T) (*bench, raft.ServerID) {
	vote := raft.ServerID("store-pair-confirm-1")
	b := newBench(t, "a", "b", vote)
	b.term = 7
	return b, vote
}

func TestCastingVoteCountsLikeAHostUntilTheCut(t *testing.T) {
	b, vote := newPairBench(t)
	b.Acknowledged(7, vote, 10_000) // what this member answers itself
	b.Stored.Cast(vote, 6, 10_000)
	b.wantGate(0)
	b.Stored.Cast(vote, 7, 9_900)
	b.wantGate(9_900 + 750)
	b.Stored.Cut()
	b.Acknowledged(7, vote, 10_000)
	b.wantGate(0)
}

func TestCastingVoteIsNoQuorumForTheOtherHostWhenTheDiskHangs(t *testing.T) {
	b, vote := newPairBench(t)
	b.Acknowledged(7, "a", 10_000)
	b.Acknowledged(7, vote, 10_000)
	b.SetHanging(true)
	b.want(b.maySend(7), nil)
}

func TestCastingVoteLeavesTheElectionTimeoutAlone(t *testing.T) {
	b, _ := newPairBench(t)
	if timeout := electionTimeout(time.Second, b.raft.Configuration()); timeout > 2*time.Second {
		t.Errorf("the election timeout is %s", timeout)
	}
}
