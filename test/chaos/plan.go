package main

import (
	"math/rand/v2"
	"slices"
	"time"
)

// The timing of a round.
const (
	spread   = time.Second            // all faults begin within this time
	shortest = 300 * time.Millisecond // the shortest fault
	longest  = 4 * time.Second
)

// planned is a fault of a round as drawn from the seed.
type planned struct {
	kind         kind
	host, other  int  // by index
	holder       bool // the fault hits the holder of that moment, not host
	after, lasts time.Duration
	seed         uint64 // for the choices of the kind itself
}

// plan draws the faults of a round: one for each host, and up to four more. In about half of the
// rounds all faults end at the same time. The result depends only on the arguments.
func plan(seed uint64, number, hosts int, all []kind) []planned {
	random := rand.New(rand.NewPCG(seed, uint64(number)))
	var faults []planned
	together := random.IntN(2) == 0
	for range hosts + random.IntN(5) {
		faults = append(faults, planned{
			kind:   all[random.IntN(len(all))],
			host:   random.IntN(hosts),
			other:  random.IntN(hosts - 1),
			holder: random.IntN(2) == 0,
			after:  time.Duration(random.Int64N(int64(spread))),
			lasts:  shortest + time.Duration(random.Int64N(int64(longest-shortest))),
			seed:   random.Uint64(),
		})
	}
	if end := spread + faults[0].lasts; together {
		for i := range faults {
			faults[i].lasts = end - faults[i].after
		}
	}
	return faults
}

// Every longEvery-th round has a single fault that lasts well beyond unservedLimit.
const (
	longEvery = 3
	longFault = unservedLimit + 3*time.Second
)

// planLong returns the fault of such a round, aimed at the holder. The long kinds take turns.
func planLong(seed uint64, number int, all []kind) []planned {
	long := slices.DeleteFunc(slices.Clone(all), func(k kind) bool { return !k.long })
	turn := (seed + uint64(number/longEvery)) % uint64(len(long))
	return []planned{{kind: long[turn], holder: true, lasts: longFault, seed: seed}}
}
