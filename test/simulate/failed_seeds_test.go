package simulate

import (
	"fmt"
	"testing"

	"github.com/vipd/vipd/test/tier"
)

// failedSeeds have once violated an invariant in a long run. A change of the simulator can lead a seed elsewhere, so the
// cause of each has a staged test too.
var failedSeeds = []struct {
	profile string // as for PROFILE=…
	seed    uint64
}{
	{"pair", 1},            // the simulator switched a fenced host on before its device could be asked
	{"pair", 700002},       // the cluster's log followed a holder that was paused in the default group
	{"pair", 726801039},    // a stopped process kept a lock that the simulator cannot wait for
	{"pair", 726801046},    // a delayed heartbeat hid the downtime after its sender's end
	{"pair", 133003144},    // a fence was expected although it would have ended a group that only the holder has
	{"", 646675087},        // as 133003144
	{"", 620661968},        // a missing route counted as downtime
	{"fencing", 460539833}, // the final check failed a host while a device was about to switch off another
	{"pair", 644673872},    // both hosts took over after an interrupted switchover, although ARP passed
	{"pair", 741998540},    // two simultaneous takeovers led to the same term
	{"pair", 644673884},    // as 741998540
	{"pair", 937996655},    // the simulated operator did not follow the hint of unit_killed
	{"pair", 937996661},    // a yield erased the logs of groups that the loser had only woken
	{"pair", 744039214},    // the simulator took the default priority for 0, and so a preemption for a disturbance
	{"pair", 679321304},    // a daemon that was ending began the stop of a frozen unit without killing it
	{"pair", 789995171},    // under vip.announce_rate, the wait for an intent restarted the probes for ever
	{"", 887550600},        // `vipd restart` forgot that a unit was stopped for its upgrade
	{"fencing", 142738970}, // a leader recorded its release while it stopped a resource that an operator had started
	{"pair", 115433035},    // a host that had joined again took a stale record of its former ID for its own
	{"pair", 452617267},    // a host that had not applied its log took itself for clean, and fenced out of turn
	{"", 406923116},        // the simulated operator did not confirm an unmanaged host that had lost its data
	{"pair", 842268236},    // a second start after a rewind trusted the timestamp of a discarded tenure
	{"", 284795884},        // with a long detect, a stop gave up on a disk that was only slow
	{"", 992241086},        // a group took the service of another for its own, by a VIP that the other did not serve
	{"", 488201311},        // a host of a pair forgot its removal in a reboot, and took over
	{"", 193630888},        // a unit that had left the file stayed on record; a removed host could not leave after a rotation
	{"pair", 566286863},    // a group that ran for a moment without a holder recorded that it had one
	{"", 193630895},        // a named group read its timestamp before the rewind had corrected it
	{"pair", 882502248},    // the simulator expected of a restored host the history since its backup
	{"slow", 680135297},    // a slow standby began its series of probes again and again
	{"slow", 344412361},    // a named group had a vip.announce_rate that the bound of the failover did not count
	{"fencing", 491238784}, // a confirmation that had waited for a leader covered a stop that failed meanwhile
	{"", 913533724},        // with grace and without fencing, a host recorded a release after a failed stop hook
	{"slow", 100},          // a planned election began while a voter was still writing an entry
	{"slow", 127},          // `vipd transfer` allowed for its own host's disk, and not for the successor's
	{"slow", 690163661},    // an earlier reservation passed for proof that the successor could write
	{"slow", 121060041},    // a restart counted on a casting vote that the peer kept
	{"pair", 101},          // the simulator expected a probe to find a holder that has no VIP in the group
	{"pair", 104},          // the simulator counted clients as served by a host without a cable
	{"", 44927665},         // the simulator counted clients as served by a holder that stays with a failing check
	{"", 44927677},         // a host without the group led it, and went by its own all_unhealthy
	{"", 758451058},        // a new holder served while its member record still had a failed stop, and crashed
	{"fencing", 161002012}, // the simulator counted clients as served by a holder that started with a failing check
	{"fencing", 161002030}, // the simulator expected proof of a stop from a group that gets its fencing later
	{"", 783935197},        // the simulator expected a holder to know where an address points while its calls were throttled
	{"pair", 109210402},    // the simulator began a procedure while a preemption was draining
	{"slow", 988856542},    // a host that probed for a drill refused `vipd restart` after the conductor had crashed
	{"slow", 955385959},    // the only voter repeated its election until `vipd init` timed out
	{"", 244489926},        // the simulator's clients missed a resource that a reload had added, and that had never run
	{"pair", 769073168},    // a member without a vote was in a later term
}

func TestSeedsThatHaveFailed(t *testing.T) {
	tier.Verify(t)
	for _, c := range failedSeeds {
		t.Run(fmt.Sprint(c.profile, c.seed), func(t *testing.T) {
			if r := runSeed(t, c.seed, profileOf(c.profile, c.seed)); len(r.Broken) > 0 {
				t.Errorf("%q\n%s%s", r.Broken, r.Timeline, r.events.save(c.seed))
			}
		})
	}
}
