package main

import (
	"cmp"
	"slices"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// record is the result of a run. Instants are nanoseconds since the start of the prober.
type record struct {
	Seed    uint64
	Version string // of the source
	Began   time.Time
	Hosts   []string
	Detect  time.Duration
	Restart time.Duration // how long the supervisor waits before it restarts a dead daemon
	Length  time.Duration
	Rounds  []round
	Faults  []fault // in the order of their start
	Answers []lab.Span
	Overlap []lab.Span
	Events  []event
	Missed  int // ticks that the prober could not send
	Unclear int // ticks in which two hosts may have answered, but the prober can't tell
	Audits  []audit
	Hooks   []string // the errors in the order of the hooks
}

// round is one round of faults.
type round struct {
	Number   int
	From, To time.Duration
	Repaired time.Duration // when the last fault had ended and the last dead daemon was started
	Back     time.Duration // from then until one host answered and went on answering; negative if none did in time
	Holder   string        // the name of that host
	Failure  string        // why no holder came back; empty if one did
}

// fault is a fault that has happened and ended.
type fault struct {
	Round    int
	Kind     string
	Hosts    []string // the hosts that the fault hit; empty: all hosts, or the network
	Detail   string
	From, To time.Duration
}

// label returns the fault as text for people.
func (f fault) label() string {
	text := f.Kind
	for _, host := range f.Hosts {
		text += " " + host
	}
	if f.Detail != "" {
		text += " (" + f.Detail + ")"
	}
	return text
}

// event is something that the log or the supervisor of a host has reported.
type event struct {
	At   time.Duration
	Host string
	Kind string // "holder", "start"
	Text string
}

// active lists the faults that were active at any time between from and to.
func (r record) active(from, to time.Duration) []fault {
	return slices.DeleteFunc(slices.Clone(r.Faults), func(f fault) bool { return f.To <= from || f.From >= to })
}

// quiet lists the periods without an active fault, in order.
func (r record) quiet() []lab.Span {
	faults := slices.SortedFunc(slices.Values(r.Faults), func(a, b fault) int { return cmp.Compare(a.From, b.From) })
	var free []lab.Span
	var at time.Duration
	for _, f := range faults {
		if f.From > at {
			free = append(free, lab.Span{From: at, To: f.From})
		}
		at = max(at, f.To)
	}
	return append(free, lab.Span{From: at, To: r.Length})
}

// shared returns the part of a that lies in b. If there is none, the length of the result is
// negative.
func shared(a, b lab.Span) lab.Span {
	return lab.Span{From: max(a.From, b.From), To: min(a.To, b.To)}
}

// silence returns how long no host answered during the given periods: the sum, and the longest time
// in one piece.
func (r record) silence(in ...lab.Span) (sum, longest time.Duration) {
	for _, s := range r.Answers {
		if s.Answered != 0 {
			continue
		}
		for _, span := range in {
			if length := shared(s, span).Length(); length > 0 {
				sum += length
				longest = max(longest, length)
			}
		}
	}
	return sum, longest
}

// calm lists the periods from the return of one holder to the next fault.
func (r record) calm() []lab.Span {
	var calm []lab.Span
	for _, free := range r.quiet() {
		for _, round := range r.Rounds {
			if round.Back >= 0 && round.Repaired >= free.From && round.Repaired <= free.To {
				free.From = max(free.From, round.Repaired+round.Back)
			}
		}
		calm = append(calm, free)
	}
	return calm
}

// storedPromise is how long a host waits at most for the vote of a witness in a store that is promised to
// another host (StoredPromise in election/lease).
const storedPromise = 9500 * time.Millisecond

// limit is how long the return of a holder may take. Two hosts have a witness in a store.
func (r record) limit() time.Duration {
	if len(r.Hosts) == 2 {
		return storedPromise + 6*r.Detect
	}
	return 3 * r.Detect
}

// late counts the rounds in which a holder came back after more than limit, or not at all.
func (r record) late() int {
	n := 0
	for _, round := range r.Rounds {
		if round.Back < 0 || round.Back > r.limit() {
			n++
		}
	}
	return n
}

// failures lists the rounds in which no holder came back.
func (r record) failures() []round {
	return slices.DeleteFunc(slices.Clone(r.Rounds), func(round round) bool { return round.Failure == "" })
}

// good reports whether the run was without errors. Late returns do not count.
func (r record) good() bool {
	return len(r.Overlap) == 0 && len(r.failures()) == 0 && len(r.Hooks) == 0 && len(r.falseOKs()) == 0
}

// falseOKs lists the times when a host said OK during a long outage.
func (r record) falseOKs() []audit {
	return slices.DeleteFunc(slices.Clone(r.Audits), func(a audit) bool { return !a.OK })
}

func (r record) overlap() time.Duration {
	var sum time.Duration
	for _, s := range r.Overlap {
		sum += s.Length()
	}
	return sum
}

// count says how often a kind of fault has happened.
type count struct {
	Kind  string
	Times int
}

// counts returns the number of faults of each kind, sorted by name.
func (r record) counts() []count {
	times := map[string]int{}
	for _, f := range r.Faults {
		times[f.Kind]++
	}
	var all []count
	for kind, n := range times {
		all = append(all, count{kind, n})
	}
	slices.SortFunc(all, func(a, b count) int { return cmp.Compare(a.Kind, b.Kind) })
	return all
}

// names lists the hosts of a set.
func (r record) names(a lab.Answers) []string { return lab.Timeline{Hosts: r.Hosts}.Names(a) }

// everything returns the period from the first round to the end; an empty period if there was no
// round.
func (r record) everything() lab.Span {
	if len(r.Rounds) == 0 {
		return lab.Span{}
	}
	return lab.Span{From: r.Rounds[0].From, To: r.Length}
}
