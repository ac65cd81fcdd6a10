package simulate

import (
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
)

// releases has stages in which a holder removes the VIP behind a blocked port, so that the standby's probe gets no answer.
var releases = map[string]stage{
	"stop":                                 stopBehindBlockedPort,
	"check flaps under the peer's promise": flapBehindBlockedPort(0),
	"check flaps under the casting vote":   withoutOffer(flapBehindBlockedPort(2)),
}

// slowPair has leases that outlast the probes of a takeover.
func slowPair(groups bool) Profile {
	return Profile{Nodes: 2, Pair: pair.Available, Groups: groups, Exclusive: true, Detect: 8 * time.Second}
}

func TestPairClosesTheGateOfAnIneligibleHolder(t *testing.T) {
	for name, s := range releases {
		t.Run(name, func(t *testing.T) { staged(t, slowPair(name == "stop"), invOneGate, s) })
	}
}

func TestPairClosesTheGateOfAnIneligibleHolderWhoseStandbyOffersToTakeOver(t *testing.T) {
	staged(t, slowPair(false), invOneGate, flapBehindBlockedPort(2))
}

// withoutOffer plays s with an unhealthy standby. A healthy one offers to take over, and the holder gives up its lease
// for that reason too, which hides a missing Rule "release".
func withoutOffer(s stage) stage {
	return func(n *nemesis, holder *host) {
		holder.peer().unhealthy.Store(true)
		defer holder.peer().unhealthy.Store(false)
		s(n, holder)
	}
}

// stopBehindBlockedPort stops the holder early enough that its exit waits for an attempt to give a vote away.
func stopBehindBlockedPort(n *nemesis, holder *host) {
	n.cutLink(holder, holder.peer())
	time.Sleep(n.detect * 5 / 8)
	(&rig{world: n.world}).stopDaemon(holder.session())
	time.Sleep(2 * n.detect)
	holder.reinstate()
}

// flapBehindBlockedPort lets the holder's exclusive check fail after some detect times, until the standby serves.
func flapBehindBlockedPort(after float64) stage {
	return func(n *nemesis, holder *host) {
		n.cutLink(holder, holder.peer())
		time.Sleep(n.times(after))
		holder.replica.Store(true)
		n.waitUntil(holder.peer().isServing)
		holder.replica.Store(false)
		time.Sleep(3 * n.detect)
	}
}
