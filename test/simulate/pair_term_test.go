package simulate

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
)

func TestPairTermRisesInTakeoversAfterARestore(t *testing.T) {
	for _, lead := range []uint64{1_000_000, 1_000_001} { // one host takes odd terms, and the other even ones
		inEachMode(t, invTermRises, func(n *nemesis, _ *host) {
			n.skipTerms(lead)
			n.returnAfterOwnTakeover(n.serving(true).host)
		})
	}
}

// skipTerms puts the terms ahead of the clock, as a restore or a recovery does.
func (n *nemesis) skipTerms(lead uint64) {
	for _, h := range n.hosts {
		h.retire()
		h.disk.mu.Lock()
		h.disk.data.numbers["CurrentTerm"] = uint64(time.Now().Unix()) + lead
		h.disk.mu.Unlock()
	}
	n.powerOnAll()
	n.awaitCalm()
}

// The hosts take over faster than the clock makes up for the margins.
func TestPairTermRisesAfterASeriesOfTakeovers(t *testing.T) {
	for first := range 2 {
		staged(t, withoutGroups(pairOf(pair.Available)), invTermRises, func(n *nemesis, holder *host) {
			for range 5 {
				n.loseHolder(holder, failures[0])
				holder.reinstate()
				time.Sleep(4 * n.detect)
				holder = holder.peer()
			}
			n.moveTo(n.hosts[first])
			n.returnAfterOwnTakeover(n.hosts[first])
		})
	}
}

func TestPairTermRisesAfterAHostHasRebootedAloneManyTimes(t *testing.T) {
	staged(t, withoutGroups(pairOf(pair.Available)), invTermRises, func(n *nemesis, holder *host) {
		peer := holder.peer()
		n.loseHolder(holder, failures[0])
		for range 5 {
			n.takeOverAfterBoot(peer, peer)
		}
		n.takeOverAfterBoot(peer, holder)
	})
}
