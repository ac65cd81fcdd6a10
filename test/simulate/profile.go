package simulate

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/vipd/vipd/election/pair"
)

// Profile says what happens in a run.
type Profile struct {
	Nodes     int
	Stored    bool      // a witness in a store has the third vote of two hosts
	TwoVoters bool      // two hosts may have the only votes
	Pair      pair.Mode // the two hosts have a casting vote, at first in this mode, see [Pairs]
	Unchosen  bool      // with Pair confirm: the operator only joins the hosts, and they become that pair by themselves
	// ClockLead is how far the first host's time of day is ahead of the other's, for a pair's terms.
	ClockLead  time.Duration
	Varied     bool           // each host is configured differently, see vary; otherwise all alike, without optional settings
	Optional   bool           // with Pair: the hosts have the optional settings of Varied
	Groups     bool           // there is the named group "web"
	Operated   bool           // an operator changes the groups, the witness and the hosts, see [Operations]
	Relay      bool           // hosts pass clients' packets on to the holder
	Without    string         // the rule of the relay that is left out; see relay.go
	Detect     time.Duration  // 0: drawn at random from 50 ms to 1 min
	Rounds     int            // of faults, each followed by a check of the recovery
	Every      float64        // detect times between faults, on average
	Faults     float64        // detect times of faults in a round
	Far        float64        // the highest latency of a healthy link, in detect times; 0: 0.2 ms; see maxLatency
	StallOneIn int            // one in so many calls is delayed between two steps of the rules; 0: none; see stallAtRandom
	Weight     map[string]int // how often each kind of fault is drawn, by name

	Monitored    bool        // a check on the holder tests the service, see service.go
	Units        bool        // each group has the key services, see units.go
	OCF          bool        // with Units: an OCF item comes first, see ocf.go
	Exclusive    bool        // each group has an exclusive check, see exclusive.go
	Cloud        bool        // each group has the key cloud, see cloud.go
	Fenced       bool        // all groups have a fence hook; otherwise see Varied
	Agent        bool        // the groups that fence have the key fencing, see fence_agent.go
	KeepsHook    bool        // but the first host has the hook
	SlowDevices  bool        // a fence can take effect after its agent's timeout
	Watchdog     bool        // with Fenced: each group has the key fencing.watchdog, see watchdog.go
	OnlyWatchdog bool        // and no other fencing
	StaysOff     bool        // a fenced host stays off until an operator repairs it, see fence_faults.go
	Staged       bool        // with Fenced: an operator's procedure follows each round, see procedures.go
	FencesLater  bool        // with Fenced: a reload adds the fencing after the first round
	VIPAfter     bool        // with Units: the VIPs come after the first unit, see place.go
	Liveness     bool        // with Units: one has that key, see hang.go
	Roaming      bool        // with Units and Operated: one more item moves between the groups, see roaming.go
	Restarts     bool        // an operator runs `vipd restart` beside some of the faults, see restart.go
	Spread       bool        // all hosts have the same priority and the key spread, see spread.go
	Singleton    bool        // in the end an operator renames a group without an address, see singleton.go
	Loss         float64     // the share of lost segments on every good link
	Starvation   *Starvation // of every host; nil: none
	Slow         bool        // disks, processors and links stay slow, and staged events replace the faults, see [Slowness]
}

// Everything returns a profile with all faults, drawn from seed: three or five hosts, near to each
// other or far apart, with rare or frequent faults. Some seeds have a pair instead, which shrinks
// to one host and grows again.
func Everything(seed uint64) Profile {
	c := newRandom(seed, 3)
	far := max(0, 0.4*c.unit()-0.2)
	p := Profile{Nodes: 3 + 2*c.below(2), Rounds: 4, Every: 0.5 + 3*c.unit(), Faults: 40, Far: far, Weight: map[string]int{
		"partition": 6, "all apart": 3, "one-way cut": 4, "bridge": 2, "flapping link": 3, "shifting majority": 3, "slow link": 4, "loss": 2, "connections reset": 3,
		"process killed": 5, "power lost": 3, "all lose their power": 1, "stopped in good order": 2, "disk wiped": 1,
		"process stopped": 5, "goroutines held up": 6,
		"slow disk": 3, "failing disk": 2, "hanging disk": 1,
		"service unhealthy": 3, "hook fails": 1, "hook slow": 1, "address refused": 1, "unbind refused": 1, "gate removed": 1, "address removed": 1,
		"transfer": 6, "leave": 1, "remove": 1, "pause": 3, "freeze": 3, "drill": 3, "rotate": 2, "reload": 2,
		"weighted check fails": 3, "prepare hook": 2, "fence hook": 2, "stray tunnel packets": 1,
	}, Varied: true, Restarts: true, Relay: seed%3 != 0, Groups: seed%4 == 1}
	if p.Groups {
		p.Weight["group fails"] = 1
		p.Weight["group in no file"] = 4
	}
	if p.Monitored = newRandom(seed, 6).in(2); p.Monitored {
		p.Weight["service dies"], p.Weight["service does not start"] = 5, 3
	}
	if newRandom(seed, 7).in(2) {
		p = p.withUnits(slices.Collect(maps.Keys(unitFaults))...)
		p.Liveness = newRandom(seed, 87).in(2)
		if newRandom(seed, 41).in(2) {
			p = p.withResources()
		}
	}
	if newRandom(seed, 43).in(3) {
		p = p.withCloud()
	}
	p.Weight["route fails"], p.Weight["full disk"], p.Weight["hint followed"] = 2, 1, 1
	p.Weight["service stopped"], p.Weight["host unmanaged"] = 1, 1
	if p.Exclusive = newRandom(seed, 21).in(2); p.Exclusive {
		p.Weight["primary changes"] = 4
	}
	if c.in(6) {
		p.Nodes, p.TwoVoters = 2, true
		for _, kind := range []string{"disk wiped", "shifting majority", "bridge"} {
			delete(p.Weight, kind)
		}
		p.Weight["leave"], p.Weight["remove"], p.Weight["hanging disk"] = 8, 8, 8
	}
	return p.withAgent(seed)
}

// withStore returns p for two hosts and a witness in a store, which misbehaves as well.
func (p Profile) withStore() Profile {
	p.Nodes, p.Stored, p.TwoVoters = 2, true, false
	for _, kind := range []string{"shifting majority", "bridge", "disk wiped"} {
		delete(p.Weight, kind)
	}
	maps.Copy(p.Weight, map[string]int{
		"partition": 10, "store away": 10, "store slow": 8, "holder fades": 3, "object deleted": 2, "leave": 3, "remove": 3,
		"object set back": 1, "hanging disk": 2,
	})
	return p
}

// Operations returns a profile in which an operator changes the groups, the witness and the hosts during
// faults. The seed chooses between three hosts and two hosts with a witness in a store.
func Operations(seed uint64) Profile {
	c := newRandom(seed, 3)
	p := Profile{
		Nodes: 3, Operated: true, Restarts: true, Rounds: 3, Faults: 40, Every: 1 + 3*c.unit(),
		Detect: c.between(300*time.Millisecond, time.Minute).Round(time.Millisecond),
		Weight: map[string]int{
			"add group": 3, "remove group": 2, "rename group": 4, "move address": 4, "add address": 2, "remove address": 1, "failing reload": 6,
			"replace host": 2, "pause": 3, "transfer": 3, "drill": 1,
			"partition": 4, "one-way cut": 2, "slow link": 1, "connections reset": 1,
			"process killed": 3, "power lost": 2, "stopped in good order": 2, "process stopped": 2, "goroutines held up": 2,
			"slow disk": 2, "service unhealthy": 2, "hook slow": 2, "hook fails": 1,
		},
	}
	if newRandom(seed, 7).in(2) {
		p = p.withUnits("unit restarted", "unit upgraded", "systemd re-executed")
		if newRandom(seed, 41).in(2) {
			p = p.withResources()
		}
	}
	p.Weight["full disk"], p.Fenced, p.Singleton = 2, newRandom(seed, 21).in(2), newRandom(seed, 22).in(2)
	if newRandom(seed, 43).in(2) {
		p = p.withCloud()
	}
	p.Spread = newRandom(seed, 23).in(2)
	if c.in(2) {
		p.Nodes, p.Stored = 2, true
		maps.Copy(p.Weight, map[string]int{"add witness": 3, "remove witness": 3, "store away": 2, "store slow": 2})
	}
	if p.Fenced {
		p.Roaming = p.Units
		p = p.withFenceFaults().withAgent(seed)
	}
	return p
}

// Totals counts what happened in a run, or in many runs.
type Totals struct {
	Runs       int
	Virtual    time.Duration
	Detects    float64 // virtual time in units of detect
	Faults     int
	Openings   int // how often a closed gate was opened
	Regained   int // how often a lease came back to a host that had kept address and service for it
	Transfers  int // acknowledged transfers
	Changes    int // acknowledged changes of membership
	Hooks      int
	UnitStarts int
	Claims     int     // writes to the cloud provider
	Fencings   int     // by the fence hook
	Resets     int     // by a watchdog
	Pauses     int     // pauses that a daemon has accepted
	Freezes    int     // acknowledged freezes
	Drills     int     // drills that have begun
	Restarts   int     // processes that `vipd restart` has replaced
	Rotations  int     // acknowledged rotations of the CA
	Reloads    int     // applied reloads of an operator who changes the groups
	Refusals   int     // refused reloads of that operator
	Outages    int     // how often the groups were changed while a host was down, and all had a holder
	Relayed    int     // clients' packets that another host has passed on to the holder
	Recoveries int     // how often a holder was found after the faults had stopped
	Worst      Longest // the longest time until then, in units of detect, if no back-off kept all hosts from holding
	Backoff    Longest // the longest time until then, in seconds, if one did
}

// Longest is the longest of some times, and the run that had it.
type Longest struct {
	Time   float64
	Seed   uint64
	Detect time.Duration
}

func (l *Longest) add(o Longest) {
	if o.Time > l.Time {
		*l = o
	}
}

func (l Longest) source() string {
	if l.Time == 0 {
		return ""
	}
	return fmt.Sprintf(" (seed %d, detect %s)", l.Seed, l.Detect)
}

// Add adds the totals of another run.
func (t *Totals) Add(o Totals) {
	t.Runs += o.Runs
	t.Virtual += o.Virtual
	t.Detects += o.Detects
	t.Faults += o.Faults
	t.Openings += o.Openings
	t.Regained += o.Regained
	t.Transfers += o.Transfers
	t.Changes += o.Changes
	t.Hooks += o.Hooks
	t.UnitStarts += o.UnitStarts
	t.Claims += o.Claims
	t.Fencings += o.Fencings
	t.Resets += o.Resets
	t.Pauses += o.Pauses
	t.Freezes += o.Freezes
	t.Drills += o.Drills
	t.Restarts += o.Restarts
	t.Rotations += o.Rotations
	t.Reloads += o.Reloads
	t.Refusals += o.Refusals
	t.Outages += o.Outages
	t.Relayed += o.Relayed
	t.Recoveries += o.Recoveries
	t.Worst.add(o.Worst)
	t.Backoff.add(o.Backoff)
}

// String returns the totals in one line.
func (t Totals) String() string {
	return fmt.Sprintf("%d runs, %.1f simulated hours, %.0f detect times, %d faults, %d openings of a gate, "+
		"%d of them with address and service still there, %d transfers, %d changes of membership, %d hooks, %d starts of units, "+
		"%d cloud claims, %d fencings, %d resets by a watchdog, %d pauses, %d freezes, %d drills, %d restarts, "+
		"%d rotations, %d reloads, %d refused ones, %d outages of a host, %d packets relayed; after faults stopped "+
		"%d times a holder, within %.1f detect times%s, or within %.0f s where all hosts were in a back-off%s",
		t.Runs, t.Virtual.Hours(), t.Detects, t.Faults, t.Openings, t.Regained, t.Transfers, t.Changes, t.Hooks,
		t.UnitStarts, t.Claims, t.Fencings, t.Resets, t.Pauses, t.Freezes, t.Drills, t.Restarts, t.Rotations, t.Reloads,
		t.Refusals, t.Outages, t.Relayed, t.Recoveries,
		t.Worst.Time, t.Worst.source(), t.Backoff.Time, t.Backoff.source())
}
