package lab

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"time"
)

// Answers is the set of hosts that answered, as bits: 1<<i is the host at index i.
type Answers uint16

// Has reports whether the set contains the host at this index.
func (a Answers) Has(host int) bool { return a&(1<<host) != 0 }

// Len returns the number of hosts in the set.
func (a Answers) Len() int { return bits.OnesCount16(uint16(a)) }

// Tick is one round of probes, one to each host.
type Tick struct {
	Sent     time.Duration // when the first probe left, since the prober's start; negative if the round was left out
	Took     time.Duration // from the first probe until the last answer had arrived or the last probe had left
	Answered Answers       // the hosts that accepted the probe
}

// Timeline says which hosts answered when. Tick i was due at Start + i × Interval after the start
// of the prober.
type Timeline struct {
	Hosts    []string // the names, by index
	Interval time.Duration
	Start    time.Duration
	Ticks    []Tick
}

// Span is a period in which the same hosts answered.
type Span struct {
	From, To time.Duration // since the prober's start
	Answered Answers
}

// Length returns the length of the span.
func (s Span) Length() time.Duration { return s.To - s.From }

// due returns when the tick at this index was due.
func (t Timeline) due(i int) time.Duration { return t.Start + time.Duration(i)*t.Interval }

// Between returns the ticks that were due at from or later, and before to.
func (t Timeline) Between(from, to time.Duration) Timeline {
	lo := min(len(t.Ticks), max(0, int((from-t.Start+t.Interval-1)/t.Interval)))
	hi := min(len(t.Ticks), max(lo, int((to-t.Start+t.Interval-1)/t.Interval)))
	t.Start = t.due(lo)
	t.Ticks = t.Ticks[lo:hi]
	return t
}

// Spans joins neighbouring ticks with the same answers. Rounds that were left out count as answered
// by the hosts that answered both before and after them.
func (t Timeline) Spans() []Span {
	var spans []Span
	for i := 0; i < len(t.Ticks); {
		who, next := t.Ticks[i].Answered, i+1
		if t.Ticks[i].Sent < 0 {
			who, next = t.leftOut(i)
		}
		last := len(spans) - 1
		if last < 0 || spans[last].Answered != who {
			spans = append(spans, Span{From: t.due(i), Answered: who})
			last++
		}
		spans[last].To = t.due(next)
		i = next
	}
	return spans
}

// leftOut returns the assumed answers for the rounds that were left out from i on, and the index of
// the next round that was sent.
func (t Timeline) leftOut(i int) (who Answers, next int) {
	for next = i; next < len(t.Ticks) && t.Ticks[next].Sent < 0; next++ {
	}
	if i == 0 || next == len(t.Ticks) {
		return 0, next
	}
	return t.Ticks[i-1].Answered & t.Ticks[next].Answered, next
}

// Outages lists the periods without an answer that lasted at least atLeast. An outage at the start
// or the end of the timeline counts with the part inside the timeline.
func (t Timeline) Outages(atLeast time.Duration) []Span {
	return slices.DeleteFunc(t.Spans(), func(s Span) bool { return s.Answered != 0 || s.Length() < atLeast })
}

// Longest returns the length of the longest period without an answer; 0 if every tick was answered.
func (t Timeline) Longest() time.Duration {
	var longest time.Duration
	for _, s := range t.Outages(0) {
		longest = max(longest, s.Length())
	}
	return longest
}

// Unanswered returns the total length of the periods without an answer.
func (t Timeline) Unanswered() time.Duration {
	var sum time.Duration
	for _, s := range t.Outages(0) {
		sum += s.Length()
	}
	return sum
}

// Overlaps lists the periods in which two or more hosts accepted packets for the floating address.
//
// Two answers in one tick prove an overlap if the tick took no longer than the interval. If a busy
// machine delays the prober between two probes, the address may move between the probes. So a slow
// tick counts only next to another tick with two answers. Unclear counts the slow ticks with two
// answers that are left out.
func (t Timeline) Overlaps() []Span {
	var found []Span
	for i, tick := range t.Ticks {
		if tick.Answered.Len() < 2 || !t.proven(i) {
			continue
		}
		if last := len(found) - 1; last >= 0 && found[last].To == t.due(i) {
			found[last].To = t.due(i + 1)
			found[last].Answered |= tick.Answered
			continue
		}
		found = append(found, Span{From: t.due(i), To: t.due(i + 1), Answered: tick.Answered})
	}
	return found
}

// Overlap returns the total length of all overlaps.
func (t Timeline) Overlap() time.Duration {
	var sum time.Duration
	for _, s := range t.Overlaps() {
		sum += s.Length()
	}
	return sum
}

// Unclear returns the number of ticks with two answers during which the address may have moved; see
// Overlaps.
func (t Timeline) Unclear() int {
	n := 0
	for i, tick := range t.Ticks {
		if tick.Answered.Len() >= 2 && !t.proven(i) {
			n++
		}
	}
	return n
}

func (t Timeline) proven(i int) bool {
	double := func(i int) bool { return i >= 0 && i < len(t.Ticks) && t.Ticks[i].Answered.Len() >= 2 }
	return t.Ticks[i].Took <= t.Interval || double(i-1) || double(i+1)
}

// Missed returns the number of rounds that the prober could not send in time.
func (t Timeline) Missed() int {
	n := 0
	for _, tick := range t.Ticks {
		if tick.Sent < 0 {
			n++
		}
	}
	return n
}

// First returns when the host first answered; negative if the host never did.
func (t Timeline) First(host string) time.Duration {
	set := t.set(host)
	for i, tick := range t.Ticks {
		if tick.Answered&set != 0 {
			return t.due(i)
		}
	}
	return -1
}

// Last returns when the host last answered; negative if the host never did.
func (t Timeline) Last(host string) time.Duration {
	set := t.set(host)
	for i, tick := range slices.Backward(t.Ticks) {
		if tick.Answered&set != 0 {
			return t.due(i)
		}
	}
	return -1
}

// Successors lists the hosts other than the holder that have answered.
func (t Timeline) Successors(holder string) []string {
	return slices.DeleteFunc(slices.Clone(t.Hosts), func(name string) bool { return name == holder || t.First(name) < 0 })
}

// set returns the set with only this host; the empty set if the timeline does not know the host.
func (t Timeline) set(host string) Answers {
	if i := slices.Index(t.Hosts, host); i >= 0 {
		return 1 << i
	}
	return 0
}

// Names lists the names of the hosts in a set.
func (t Timeline) Names(a Answers) []string {
	var names []string
	for i, name := range t.Hosts {
		if a.Has(i) {
			names = append(names, name)
		}
	}
	return names
}

// Summary returns one line that says which hosts answered for how long, in order.
func (t Timeline) Summary() string {
	var parts []string
	for _, s := range t.Spans() {
		who := "nobody"
		if s.Answered != 0 {
			who = strings.Join(t.Names(s.Answered), "+")
		}
		parts = append(parts, who+" "+Millis(s.Length()))
	}
	return strings.Join(parts, ", ")
}

// Millis returns a duration for people; "-" if the duration is negative.
func Millis(d time.Duration) string {
	if d < 0 {
		return "-"
	}
	return fmt.Sprintf("%d ms", d.Milliseconds())
}
