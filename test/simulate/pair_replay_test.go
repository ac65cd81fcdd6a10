package simulate

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/castingvote"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
)

// A host of a pair that has discarded its log gets the winner's from the beginning. In the tests of this file, the winner
// fails before that is done. It then needs a meeting with that host to use its votes again.

// appendEntries makes the leader h commit twice as many entries as rounds.
func appendEntries(h *host, rounds int) {
	for range rounds {
		_ = h.session().operators.Freeze(context.Background()) // the tests check what the entries are for
		_ = h.session().operators.Thaw(context.Background())
	}
}

// forceDiscard splits the pair, and has the peer of winner commit more alone than it can undo. It returns once the
// network is whole and that host's daemon has ended, to discard its log.
func (n *nemesis) forceDiscard(winner *host) {
	loser := winner.peer()
	n.setSplit(true)
	time.Sleep(8 * n.detect)
	appendEntries(loser, castingvote.MaxRewind/2+10)
	time.Sleep(5 * time.Minute) // for a snapshot
	n.setSplit(false)
	for end := time.Now().Add(time.Minute); loser.session() != nil && !n.failed(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			n.fail("%s has not discarded its log", loser.name)
		}
	}
}

// awaitMember returns at the moment at which the log of h has a member, and reports whether it did so in time.
func awaitMember(h *host, id string) bool {
	isMember := func(m cluster.MemberStatus) bool { return m.ID == id }
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(100 * time.Microsecond) {
		if d := h.session(); d != nil && slices.ContainsFunc(d.node.Outline().Members, isMember) {
			return true
		}
	}
	return false
}

func TestPairRecoversIfAReplayStopsAtAnEarlierPair(t *testing.T) {
	staged(t, pairOf(pair.Available), invRecovers, func(n *nemesis, winner *host) {
		replaced := winner.session().node.Status().ID
		appendEntries(winner, 40) // more than Raft sends at once
		n.replacePeer(winner, true)
		n.recoverPair()
		n.awaitCalm()
		for _, part := range winner.parts() {
			if _, err := part.session().operators.Transfer(context.Background(), control.Transfer{Node: winner.name}); err != nil {
				t.Error(err)
			}
		}
		n.awaitCalm()
		n.forceDiscard(winner)
		if !awaitMember(winner.peer(), replaced) {
			t.Error("the log was not replayed")
		}
		winner.retire()
		winner.reinstate()
	})
}

func TestPairRecoversIfItsWinnerTakesOverAgainBeforeTheReplay(t *testing.T) {
	staged(t, pairOf(pair.Available), invRecovers, func(n *nemesis, winner *host) {
		n.forceDiscard(winner)
		n.setSplit(true)
		winner.retire()
		winner.reinstate()
		n.checkTakeover(winner, 2*n.takeoverTime(), "a power cut")
		winner.retire()
		if !strings.Contains(n.timeline.whole(), "this host has discarded its log") {
			t.Error("the log was not discarded")
		}
		n.setSplit(false)
		winner.reinstate()
	})
}
