package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
)

// facts are the key events of an incident. One is zero if no member recorded
// it, or if the member that did is unreachable.
type facts struct {
	events   []memberEvent // all events since the previous change of holder
	lost     bool          // a failover: the previous holder did not hand over
	elected  bool          // the election has another cause than a failure of the previous holder
	stages   stages
	handOver memberEvent // the previous holder starts to hand over
	loss     memberEvent // the previous holder reports that it lost its lease, and why
	restart  memberEvent // vipd restarted on the previous holder
	waits    memberEvent // a member waits for the vote of the witness in a store
	takeover memberEvent // the new holder takes the votes of its pair
	late     memberEvent // the last start of vipd on a member during the election
	check    memberEvent // the failed check that caused a switchover
	started  memberEvent // the hook that started the service on the new holder
	failure  memberEvent // the hook that should have started the service failed

	stopTook time.Duration // how long the hooks of the previous holder took to stop the service, before the move

	unitsStopped, unitsStarted, unitFailure memberEvent // the same for the units of services
}

// stages are the milestones of a change of holder, in order.
type stages struct {
	silent  time.Time // the previous holder was last heard from, or began to stop the service
	noticed time.Time // a member detected the failure
	gained  time.Time // the new holder had the lease
	served  time.Time // the new holder had started the service
}

// examine finds the key events.
func (i Incident) examine() facts {
	c := i.Change
	all := i.all()
	if c.To == "" {
		return i.examineWithoutHolder(all)
	}
	f := facts{lost: !c.Planned && !c.Again && c.From != c.To && c.From != ""}
	f.elected = !c.Planned && !i.holderFailed()
	gained := first(all, time.Time{}, func(s memberEvent) bool { return s.is(c.To, "lease_gained") && s.Detail("term") == fmt.Sprint(c.Term) })
	if c.Again { // the holder has had more than one lease in this term
		gained = last(all, c.Time.Add(time.Second), func(s memberEvent) bool { return s.is(c.To, "lease_gained") })
	}
	if gained.by == "" { // the new holder is unreachable; use when others saw the change
		gained = first(all, time.Time{}, func(s memberEvent) bool { return s.Kind == "holder_changed" && s.Detail("term") == fmt.Sprint(c.Term) })
	}
	f.stages.gained = gained.Time
	if gained.by == "" {
		f.stages.gained = c.Time
	}
	before := last(all, f.stages.gained, func(s memberEvent) bool {
		return s.Kind == "holder_changed" && s.Detail("term") != fmt.Sprint(c.Term)
	})
	f.events = since(all, before.Time)
	f.handOver = last(f.events, f.stages.gained, func(s memberEvent) bool { return c.Planned && s.by == c.From && s.has(events.SwitchoverStarted) })
	f.loss = first(f.events, time.Time{}, func(s memberEvent) bool { return s.is(c.From, "lease_lost") })
	f.restart = first(f.events, time.Time{}, func(s memberEvent) bool { return s.is(c.From, "started") })
	f.waits = last(f.events, f.stages.gained, func(s memberEvent) bool { return s.has(events.WitnessAwaited) })
	f.takeover = last(f.events, f.stages.gained, func(s memberEvent) bool { return s.by == c.To && s.has(events.PairTookOver) })
	f.failure = first(f.events, f.stages.gained, func(s memberEvent) bool { return s.by == c.To && s.has(events.HookFailed, "state", "MASTER") })
	f.started = first(f.events, f.stages.gained, func(s memberEvent) bool { return s.by == c.To && s.has(events.HookFinished, "state", "MASTER") })
	f.examineUnits(c)
	f.examineStopHooks(c)
	if c.Planned && !c.Asked && c.ReasonCode != diag.ReasonCloud {
		f.check = failingCheck(all, c.From, cmp.Or(f.handOver.Time, f.stages.gained))
	}
	if f.lost && f.elected {
		return f
	}
	if f.lost {
		f.stages.noticed = first(f.events, time.Time{}, func(s memberEvent) bool { return s.by != c.From && s.has(events.ElectionStarted) }).Time
		if !f.stages.noticed.IsZero() {
			f.stages.silent = f.stages.noticed.Add(-i.Detect.Duration())
			f.late = last(since(f.events, f.stages.noticed), f.stages.gained, func(s memberEvent) bool { return s.Kind == "started" })
		}
		return f
	}
	f.loss = last(f.events, f.stages.gained, func(s memberEvent) bool { return s.is(c.From, "lease_lost") })
	if f.loss.by != "" {
		f.stages.silent = f.loss.Time
	} else {
		f.stages.silent = first(f.events, f.handOver.Time, func(s memberEvent) bool { return s.is(c.From, "state_changed") && s.Detail("previous") == "MASTER" }).Time
	}
	return f
}

// holderFailed reports whether a failure of the previous holder may be the cause of a change that was no switchover.
func (i Incident) holderFailed() bool {
	c := i.Change
	d := i.Downtime
	switch {
	case c.Drill != "":
		return true
	case d != nil && d.Planned > 0 && d.FromTerm < c.Term:
		return false
	case c.From == c.To:
		return true
	}
	return !slices.Contains([]string{diag.ReasonQuorumRegained, diag.ReasonRecovery, diag.ReasonUnknown}, c.ReasonCode)
}

// failingCheck returns the failure of the check that failed last among those still failing on a member at that time.
func failingCheck(all []memberEvent, by string, at time.Time) memberEvent {
	passed := make(map[string]bool)
	return last(all, at, func(s memberEvent) bool {
		if s.by != by || !s.has(events.CheckChanged) {
			return false
		}
		check := s.Detail("check")
		passed[check] = passed[check] || s.Detail("healthy") == "true"
		return !passed[check]
	})
}

// lostCode returns the code of why the previous holder lost its lease, or "".
func (f facts) lostCode(c control.Change) string {
	if reason := f.loss.Detail("reason"); reason != "" {
		return events.LostCode(f.loss.Detail("lost_code"), reason)
	}
	return events.LostCode(c.LostCode, c.Lost)
}

// examineStopHooks finds how long a switchover has waited for the hooks of the previous holder. One that hangs ends
// with a failure, which has no duration.
func (f *facts) examineStopHooks(c control.Change) {
	stops := func(s memberEvent) bool { return c.Planned && s.by == c.From && s.Detail("state") != "MASTER" }
	moving := since(f.events, f.handOver.Time)
	began := first(moving, time.Time{}, func(s memberEvent) bool { return stops(s) && s.has(events.HookStarted) })
	ended := last(moving, f.stages.gained, func(s memberEvent) bool {
		return stops(s) && (s.has(events.HookFinished) || s.has(events.HookFailed))
	})
	f.stopTook = ended.duration("took")
	if began.by != "" && ended.by != "" {
		f.stopTook = ended.Time.Sub(began.Time)
	}
}

// examineUnits finds the jobs of the units, and when the service was up. A MASTER hook runs after the units' start.
func (f *facts) examineUnits(c control.Change) {
	f.unitsStopped = last(since(f.events, f.handOver.Time), f.stages.gained, func(s memberEvent) bool {
		return c.Planned && s.by == c.From && s.has(events.UnitsStopped)
	})
	outcome := first(f.events, f.stages.gained, func(s memberEvent) bool {
		return s.by == c.To && (s.has(events.UnitsStarted) || s.has(events.UnitFailed, "code", string(diag.UnitStartFailed)))
	})
	if outcome.has(events.UnitFailed) {
		f.unitFailure = outcome
	} else {
		f.unitsStarted = outcome
	}
	f.stages.served = f.started.Time
	if f.started.by == "" && !f.hookBegan(c.To) {
		f.stages.served = f.unitsStarted.Time
	}
}

// examineWithoutHolder is [Incident.examine] for an ongoing outage. stages.gained is
// then when the members started looking for a new holder.
func (i Incident) examineWithoutHolder(all []memberEvent) facts {
	held := last(all, i.Change.Time, func(s memberEvent) bool { return s.Kind == "holder_changed" })
	f := facts{lost: true, elected: i.Downtime != nil && i.Downtime.Planned > 0, events: since(all, held.Time)}
	f.loss = last(f.events, i.Change.Time, func(s memberEvent) bool { return s.is(i.Change.From, "lease_lost") })
	f.stages.gained = f.loss.Time
	if f.loss.by == "" { // the last holder is unreachable
		f.stages.gained = first(f.events, time.Time{}, func(s memberEvent) bool { return s.by != i.Change.From && s.has(events.ElectionStarted) }).Time
	}
	return f
}

func since(all []memberEvent, from time.Time) []memberEvent {
	for i, s := range all {
		if s.Time.After(from) {
			return all[i:]
		}
	}
	return nil
}
