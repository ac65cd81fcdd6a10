package simulate

import "time"

// Narrow has a profile for each rule of the protocol, by the rule's name in package lease. The
// profile draws often the faults that the rule protects from.
//
// One rule is missing: "configuration of the term". Without that rule no run has ever opened two
// gates, and it seems that none can. Take the leader that made the later configuration. The members
// that elected this leader had given no acknowledgement in the earlier term that still counts. The
// other members are no majority of a configuration that differs in one member, and the same leader
// makes the next change T later. The rule spares the proof this argument.
var Narrow = map[string]Profile{
	"send time":              narrow(Profile{Far: 0.3, Weight: map[string]int{"slow link": 6, "partition": 3, "one-way cut": 3}}),
	"promise":                comebacks(),
	"own lease is a promise": comebacks(),
	"serial":                 narrow(Profile{Far: 0.15, StallOneIn: 100, Every: 3, Weight: map[string]int{"silence": 6, "partition": 1, "one-way cut": 1}}),
	"quarantine":             narrow(Profile{Weight: map[string]int{"partition": 3, "one-way cut": 3, "bridge": 2, "process killed": 8}}),
	"restart":                narrow(Profile{Weight: map[string]int{"partition": 3, "one-way cut": 3, "bridge": 2, "restart": 12}}),
	"abdication":             narrow(Profile{Far: 0.1, Weight: map[string]int{"transfer": 8, "slow link": 6, "one-way cut": 2}}),
	"take-over call":         narrow(Profile{Every: 2, Weight: map[string]int{"take-over call is late": 12, "transfer": 1, "loss": 1}}),
	"detect": withDetectChanges(narrow(Profile{Weight: map[string]int{
		"change of detect missed": 4, "partition": 4, "one-way cut": 2, "process killed": 2, "power lost": 1,
	}})),
	"one log":                        narrow(Profile{Groups: true, Weight: map[string]int{"founder reboots alone": 6, "process killed": 3, "partition": 3}}),
	"stored promise: send time":      storedMostly("holder fades", 15),
	"stored promise: only writes":    stored("store away"),
	"stored vote":                    stored("store away"),
	"stored vote: this very version": stored("store away"),
	"condition":                      stored("store away"),
	"cut":                            stored("store away"),
	"cut: earlier writes":            storedMostly("holder cut off twice", 2),
}

// narrow fills in what most of these profiles have in common.
func narrow(p Profile) Profile {
	p.Rounds, p.Faults, p.TwoVoters = 5, 60, true
	if p.Nodes == 0 {
		p.Nodes = 3
	}
	if p.Detect == 0 {
		p.Detect = time.Second
	}
	if p.Every == 0 {
		p.Every = 1
	}
	return p
}

// comebacks returns the profile of the rules about promises.
func comebacks() Profile {
	return narrow(Profile{Every: 3, Weight: map[string]int{"holder comes back": 12, "partition": 1, "one-way cut": 1}})
}

// storedMostly is like [stored], with few other faults to disturb the one.
func storedMostly(fault string, every float64) Profile {
	p := stored(fault)
	p.Every = every
	p.Weight = map[string]int{fault: 12, "store away": 1, "partition": 1}
	return p
}

// stored returns the profile of a rule about a witness in a store: two hosts that often do not hear each
// other, a store that is slow, and one fault more often than all others.
func stored(often string) Profile {
	p := narrow(Profile{Nodes: 2, Every: 2, Weight: map[string]int{
		"partition": 8, "one-way cut": 3, "process killed": 3, "process stopped": 6, "goroutines held up": 6, "store away": 5, "store slow": 8, "transfer": 1,
	}})
	p.Weight[often] += 5
	p.Stored, p.TwoVoters, p.Faults = true, false, 100
	return p
}
