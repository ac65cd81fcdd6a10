package main

import (
	"fmt"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// noticeable is the shortest outage or difference that counts. Shorter ones are within the resolution of the probes and
// the noise of the machine.
const noticeable = 5 * probeInterval

// moveSteps is the number of slow steps that a failover or a switchover may take.
const moveSteps = 12

// experience is what the client has seen in a cell.
type experience struct {
	outage     time.Duration // in all
	outages    int           // that were noticeable
	overlap    time.Duration // two hosts answered
	unrepaired time.Duration // the part of outage between the event and the end of the condition
	moved      bool          // another host than the first holder answered before the condition ended
	served     bool          // at the end
	timeline   string
	said       string // to the operator, if a command failed
}

// experienceOf evaluates the probes from the start of the condition on.
func experienceOf(t lab.Timeline, holder string, happened, repaired time.Duration) experience {
	t = withoutUnsentEnds(t)
	e := experience{
		outage:   t.Unanswered(),
		outages:  len(t.Outages(noticeable)),
		overlap:  t.Overlap(),
		moved:    len(t.Between(t.Start, repaired).Successors(holder)) > 0,
		timeline: t.Summary(),
	}
	for _, s := range t.Spans() {
		e.served = s.Answered != 0
		if !e.served {
			e.unrepaired += max(0, min(s.To, repaired)-max(s.From, happened))
		}
	}
	return e
}

// withoutUnsentEnds drops the rounds at both ends that a busy prober has left out. They would count as unanswered.
func withoutUnsentEnds(t lab.Timeline) lab.Timeline {
	for len(t.Ticks) > 0 && t.Ticks[0].Sent < 0 {
		t.Ticks = t.Ticks[1:]
		t.Start += t.Interval
	}
	for len(t.Ticks) > 0 && t.Ticks[len(t.Ticks)-1].Sent < 0 {
		t.Ticks = t.Ticks[:len(t.Ticks)-1]
	}
	return t
}

func (e experience) String() string {
	return fmt.Sprintf("outage %5d, two %5d", e.outage.Milliseconds(), e.overlap.Milliseconds())
}

// verdict says how vipd compares with keepalived in a cell.
type verdict string

const (
	equal  verdict = "equal"  // or better
	slower verdict = "slower" // by no more than the manual allows
	waits  verdict = "waits"  // for a disk, because vipd stores a move before it makes it; see docs/limits.md
	lost   verdict = "LOST"
	broken verdict = "BROKEN" // the cell did not run to its end
)

// moveAllowance is what the condition may add to a failover or a switchover.
func (c cell) moveAllowance() time.Duration { return moveSteps * c.condition.step }

// holderStepsAside reports whether a host that can write is meant to take over from a holder that cannot.
func (c cell) holderStepsAside() bool {
	return c.condition.disk != working && c.victims == onHolder && c.event != none && c.event != crash
}

// canElect reports whether a successor and a majority can store a move while the condition lasts.
func (c cell) canElect() bool {
	if !c.condition.cannotWrite() || c.victims == onHolder {
		return true
	}
	// The other standby needs the vote of the holder.
	return c.victims == onStandby && c.cluster == three && c.event != crash
}

// mustMove reports whether another host has to serve before the condition ends.
func (c cell) mustMove() bool {
	holderCanWrite := !c.condition.cannotWrite() || c.victims != onHolder
	return c.canElect() && (c.event == crash || (c.event == switchover && holderCanWrite))
}

// allowance returns how much longer than under keepalived clients may wait, and in how many outages.
func (c cell) allowance() (extra time.Duration, outages int) {
	switch {
	case c.holderStepsAside():
		return 3 * c.detect, 1
	case c.event == crash && !c.canElect(): // counted from the end of the stall
		return 3 * c.detect, 1
	case c.event == crash || c.event == switchover:
		return c.detect/2 + c.moveAllowance(), 1
	default:
		return 0, 0
	}
}

// judge returns the verdict, and the reason unless vipd has passed.
func (c cell) judge(r result) (verdict, string) {
	ours := r.vipd
	theirs := r.keepalived
	extra, outages := c.allowance()
	excess := ours.outage - theirs.outage
	waited := c.event == crash && !c.canElect()
	if waited {
		excess = ours.outage - ours.unrepaired
	}
	switch {
	case r.err != nil:
		return broken, complaint(r.err)
	case !theirs.served:
		return broken, "keepalived does not serve at the end: " + theirs.timeline
	case c.isPlanned():
		return c.judgeMove(r)
	case ours.overlap > 0 && (c.cluster == three || theirs.overlap == 0):
		return lost, "two hosts answered"
	case !ours.served:
		return lost, "nobody serves at the end"
	case c.mustMove() && !ours.moved:
		return lost, "the VIP did not move while the condition lasted"
	case excess > extra+noticeable:
		return lost, fmt.Sprintf("clients waited %s longer than allowed", lab.Millis(excess-extra))
	case ours.outages > max(outages, theirs.outages):
		return lost, fmt.Sprintf("clients had %d outages", ours.outages)
	case ours.outage <= theirs.outage+noticeable:
		return equal, ""
	case waited:
		return waits, ""
	default:
		return slower, ""
	}
}

// judgeMove is [cell.judge] for a planned move, which may cost half of keepalived's outage. A restart may cost nothing.
func (c cell) judgeMove(r result) (verdict, string) {
	ours := r.vipd
	moves := c.event != restart
	var limit time.Duration
	if moves {
		limit = r.yardstick / 2
	}
	switch {
	case r.keepalived.moved != moves:
		return broken, "keepalived has not done the equivalent: " + r.keepalived.timeline
	case ours.overlap > 0:
		return lost, "two hosts answered"
	case !ours.served:
		return lost, "nobody serves at the end"
	case moves && !ours.moved:
		return lost, "the VIP did not move"
	case !moves && ours.said != "":
		return lost, "the restart has failed"
	case !moves && ours.moved:
		return lost, "the VIP moved"
	case ours.outage > limit:
		return lost, fmt.Sprintf("clients waited %s, and the limit is %s", lab.Millis(ours.outage), lab.Millis(limit))
	default:
		return equal, ""
	}
}
