package simulate

import (
	"fmt"
	"time"
)

// judgement is the verdict of an invariant on one case. It takes effect in [judgement.orFail], which is the only way
// for a run to fail. The zero judgement is no verdict.
type judgement struct {
	world     *world
	invariant *invariant
	holds     bool
	locked    bool       // the caller holds world.mu
	exemption *exemption // the first that covers the case; nil if there is none
}

// judge begins a verdict. Call it only where the invariant's precondition holds, so that holds could be false.
func (w *world) judge(i *invariant, holds bool) judgement {
	return judgement{world: w, invariant: i, holds: holds}
}

// judgeLocked is [world.judge] for a caller that holds w.mu.
func (w *world) judgeLocked(i *invariant, holds bool) judgement {
	return judgement{world: w, invariant: i, holds: holds, locked: true}
}

// unless exempts the case if covered is true.
func (j judgement) unless(e *exemption, covered bool) judgement {
	if covered && j.exemption == nil {
		j.exemption = e
	}
	return j
}

// unlessStalled exempts a host that may not have been able to act. The caller holds world.mu.
func (j judgement) unlessStalled(h *host) judgement { return j.unless(exStalled, h.isStalled()) }

// orFail counts the verdict, records a violation, and reports whether there was one. An exempt case could not have failed,
// so it is no verdict. It is a use of the exemption if it would have failed without.
func (j judgement) orFail(format string, args ...any) (violated bool) {
	switch w := j.world; {
	case w == nil:
	case j.exemption != nil:
		w.exempts(j.exemption, !j.holds)
	case j.holds:
		w.upheld(j.invariant)
	default:
		w.tally.verdicts[j.invariant.index].Add(1)
		if !j.locked {
			w.mu.Lock()
			defer w.mu.Unlock()
		}
		text := fmt.Sprintf(format, args...)
		w.timeline.add("INVARIANT", "%s", text)
		w.broken = append(w.broken, text)
		return true
	}
	return false
}

// upheld counts a verdict in favour of an invariant: an awaited event has come in time, or a forbidden one has not come.
func (w *world) upheld(i *invariant) { w.tally.verdicts[i.index].Add(1) }

// exempts returns covered, and counts a use of the exemption if that is true. It serves cases that never come to a judgement.
func (w *world) exempts(e *exemption, covered bool) bool {
	if covered {
		w.tally.uses[e.index].Add(1)
	}
	return covered
}

// isStalled reports whether a fault may have kept the host from acting. The caller holds world.mu.
func (h *host) isStalled() bool { return time.Since(h.disturbed) <= h.world.tolerance() }

// duty is something that a daemon must do within a time limit, as seen by repeated inspections.
type duty struct {
	due, unmet time.Time // since when; zero if it is not
	judged     bool      // since it became due
}

// judgeDuty reaches a verdict once a duty has been due for longer than limit on an undisturbed host. It fails if the duty
// has been unmet for that long. The caller holds w.mu.
func (w *world) judgeDuty(i *invariant, h *host, d *duty, due, met bool, limit time.Duration) judgement {
	if !due {
		*d = duty{}
		return judgement{}
	}
	lasts := func(since *time.Time) bool {
		if since.IsZero() {
			*since = time.Now()
		}
		return min(time.Since(*since), time.Since(h.disturbed)) > limit+w.tolerance()
	}
	if met {
		d.unmet = time.Time{}
	}
	switch long := lasts(&d.due); {
	case !met && lasts(&d.unmet):
		*d = duty{} // report the failure only once
		return w.judgeLocked(i, false)
	case met && long && !d.judged:
		d.judged = true
		return w.judgeLocked(i, true)
	}
	return judgement{}
}
