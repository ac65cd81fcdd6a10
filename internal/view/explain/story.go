package explain

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/events"
)

// Story is a readable report of an incident.
type Story struct {
	Headline []string   // the summary, in sentences
	Noticed  [][]string // the timeline; each row has the time, the delay since the previous row, the member and the event
	Advice   []string   // what would have shortened the interruption
	Gaps     []string   // which evidence is missing
}

// Story writes the report of an incident. Times are in zone.
func (i Incident) Story(zone *time.Location) Story {
	f := i.examine()
	return Story{append(i.headline(f, zone), i.later(zone)...), i.timeline(f, zone), f.advice(i.Detect.Duration()), i.gaps(f, zone)}
}

// headline says who holds, since when and why, how long the downtime was, and
// what to do now.
func (i Incident) headline(f facts, zone *time.Location) []string {
	c := i.Change
	at := f.stages.gained.In(zone).Format(time.DateTime)
	var lines []string
	switch {
	case c.To == "":
		return i.outageHeadline(f, zone)
	case c.From == "":
		return []string{fmt.Sprintf("%s became the first holder at %s.", c.To, at)}
	case c.Again && !c.Asked: // the reason is that of the loss
		lines = append(lines, fmt.Sprintf("%s held again at %s. It had lost the VIP: %s.", c.To, at, withoutAdvice(c.Reason)))
	case c.From == c.To, c.Again:
		lines = append(lines, fmt.Sprintf("%s held again at %s: %s.", c.To, at, withoutAdvice(c.Reason)))
		if f.loss.by != "" && !c.Again && !f.elected { // else that is the reason
			lines = append(lines, i.failureCause(f))
		}
	case f.lost && f.elected:
		lines = append(lines, fmt.Sprintf("%s took over the VIP from %s at %s: %s.", c.To, c.From, at, withoutAdvice(c.Reason)))
	case f.lost:
		lines = append(lines, fmt.Sprintf("%s failed, and %s took over the VIP at %s.", c.From, c.To, at))
		if c.Drill == "" {
			lines = append(lines, i.failureCause(f))
		}
	default:
		reason := withoutAdvice(cmp.Or(c.Detail, events.HandOverReason(c.Reason, c.From)))
		lines = append(lines, fmt.Sprintf("%s handed the VIP over to %s at %s: %s.", c.From, c.To, at, reason))
	}
	if c.Drill != "" {
		lines = append(lines, "That was a drill: "+c.Drill+".")
	}
	return append(append(lines, i.interruption(f, zone)), f.outageBefore(c, i.Downtime)...)
}

// later reports a downtime that came without a change of holder.
func (i Incident) later(zone *time.Location) []string {
	d := i.Later
	if d == nil {
		return nil
	}
	what := "Later, the service was down"
	if d.Open {
		what = "THE SERVICE IS DOWN NOW,"
	}
	return []string{fmt.Sprintf("%s for %s (%s), from %s on: %s.", what, d.Text(), d.Kind(), d.Time.In(zone).Format(time.DateTime), d.Why())}
}

// interruption gives the downtime as `vipd history` does. Without that figure, it relies on the events.
func (i Incident) interruption(f facts, zone *time.Location) string {
	d := i.Downtime
	if d == nil {
		return f.interruption(i.Change)
	}
	began := d.Time.In(zone).Format(time.DateTime)
	why := ""
	if d.Failure != "" || !strings.Contains(i.Change.Reason, d.Reason) {
		why = ": " + d.Why()
	}
	switch {
	case d.Open:
		return fmt.Sprintf("THE SERVICE IS DOWN since %s (%s)%s.", began, d.Kind(), why)
	case f.lostCode(i.Change) == diag.LostClockStopped:
		return fmt.Sprintf("The downtime was %s. The clock of %s stopped, so it may have answered briefly beside the new holder.", d.Text(), i.Change.From)
	case why != "":
		return fmt.Sprintf("The downtime was %s (%s), from %s on%s.", d.Text(), d.Kind(), began, why)
	}
	return fmt.Sprintf("The downtime was %s (%s).", d.Text(), d.Kind())
}

// outageBefore accounts for the time in which a check failed on the previous holder, before the move or its downtime began.
func (f facts) outageBefore(c control.Change, d *control.Downtime) []string {
	if f.check.by == "" || f.stages.silent.IsZero() || c.Drill != "" {
		return nil
	}
	failing := f.check.duration("failing_for") + max(0, f.stages.silent.Sub(f.check.Time))
	if d != nil {
		failing = min(failing, f.check.duration("failing_for")+d.Time.Sub(f.check.Time))
		if failing < 100*time.Millisecond {
			return nil
		}
	}
	return []string{fmt.Sprintf("Before that, check %s had been failing for at least %s: clients may have had no service then either.",
		f.check.Detail("check"), display.Span(failing))}
}

// outageHeadline is [Incident.headline] for an ongoing outage.
func (i Incident) outageHeadline(f facts, zone *time.Location) []string {
	since := "for an unknown time"
	at := f.stages.gained
	cause := i.failureCause(f)
	if d := i.Downtime; d != nil {
		at = d.Time
		if f.elected || d.Failure != "" {
			cause = fmt.Sprintf("The downtime is %s: %s.", d.Kind(), d.Why())
		}
	}
	if !at.IsZero() {
		since = fmt.Sprintf("since %s (%s)", at.In(zone).Format(time.DateTime), control.Millis(i.Change.Time.Sub(at)).Text())
	}
	return []string{
		fmt.Sprintf("THE VIP HAS NO KNOWN HOLDER, %s. %s held it last.", since, i.Change.From), cause,
		"`vipd status` says what keeps the others from taking over.",
	}
}

// failureCause says why the previous holder failed.
func (i Incident) failureCause(f facts) string {
	from := i.Change.From
	account := i.account(i.Change.From)
	reason := cmp.Or(f.loss.Detail("reason"), i.Change.Lost)
	switch {
	case reason != "":
		return fmt.Sprintf("%s says: %s.", from, withoutAdvice(reason))
	case account == nil:
		return from + " is no longer a member."
	case account.Missing != "":
		return fmt.Sprintf("%s is still unreachable: check that host.", from)
	case f.restart.by != "" && f.restart.Time.Before(f.stages.gained):
		return fmt.Sprintf("vipd on %s, or the whole host, had died: vipd was started there again before another host took over.", from)
	case f.restart.by != "":
		return fmt.Sprintf("vipd on %s, or the whole host, had died: vipd was started there again %s later.", from, display.Span(f.restart.Time.Sub(f.stages.gained)))
	}
	return fmt.Sprintf("%s reported no reason.", from)
}

// interruption gives the downtime that the members measured. None of them sees what clients see.
func (f facts) interruption(c control.Change) string {
	s := f.stages
	switch {
	case f.unitFailure.by != "":
		return fmt.Sprintf("THE SERVICE MAY BE DOWN: on %s, %s.", c.To, withoutAdvice(f.unitFailure.Detail("error")))
	case f.failure.by != "":
		return fmt.Sprintf("THE SERVICE MAY BE DOWN: the notify script of %s has failed: %s.", c.To, withoutAdvice(f.failure.Detail("error")))
	case s.served.IsZero() && f.hookBegan(c.To):
		return fmt.Sprintf("THE SERVICE MAY BE DOWN: the notify script of %s has not finished.", c.To)
	case f.lostCode(c) == diag.LostClockStopped:
		return fmt.Sprintf("The downtime is unknown, because the clock of %s stopped. "+
			"When it resumed, %[1]s may have answered briefly beside the new holder.", c.From)
	case c.Measured == "about": // the holder notes the time once a minute
		return fmt.Sprintf("The downtime was about %s, or up to a minute less: all hosts were down.", display.Span((c.Unheld + c.Started).Duration()))
	case c.Measured != "" && !f.lost && s.silent.IsZero(): // it is not known how long it took to stop the service
		return fmt.Sprintf("The move caused at least %s of downtime.", display.Span((c.Unheld + c.Started).Duration()))
	case c.Measured != "" && f.lost:
		return fmt.Sprintf("The failover caused %s%s of downtime.", strings.TrimPrefix(c.Measured+" ", "exact "), display.Span((c.Unheld + c.Started).Duration()))
	case s.silent.IsZero():
		return "The downtime is unknown."
	}
	return fmt.Sprintf("The move itself caused at most %s of downtime.", display.Span(s.end().Sub(s.silent)))
}

func (f facts) hookBegan(by string) bool {
	return first(f.events, f.stages.gained, func(s memberEvent) bool { return s.by == by && s.has(events.HookStarted, "state", "MASTER") }).by != ""
}

// end returns when clients were served again.
func (s stages) end() time.Time {
	if s.served.IsZero() {
		return s.gained
	}
	return s.served
}

// advice says what would have shortened the interruption: whatever took a third of it or more.
func (f facts) advice(detect time.Duration) []string {
	s := f.stages
	whole := s.end().Sub(s.silent)
	if s.silent.IsZero() || whole < 50*time.Millisecond {
		return nil
	}
	var found []string
	long := func(from, to time.Time) (time.Duration, bool) {
		took := to.Sub(from)
		return took, !from.IsZero() && !to.IsZero() && took >= whole/3
	}
	if took, ok := long(s.silent, s.noticed); ok {
		found = append(found, fmt.Sprintf("Detecting the failure took %s (`detect` is %s). "+
			"`vipd doctor --watch 10m` shows whether a lower value is safe.",
			display.Span(took), detect))
	}
	if took, ok := long(s.noticed, s.gained); ok && f.takeover.by != "" {
		found = append(found, fmt.Sprintf("%s waited %s for the evidence that the mode of its pair needs: %s.",
			f.takeover.by, display.Span(took), f.takeover.Detail("reason")))
	} else if ok && f.late.by != "" {
		found = append(found, fmt.Sprintf("The election took %s. It needs a majority, and vipd on %s started only during it.", display.Span(took), f.late.by))
	} else if ok && f.waits.by != "" {
		found = append(found, fmt.Sprintf("The election took %s, since %s had to wait for the vote of the witness: %s.",
			display.Span(took), f.waits.by, f.waits.Detail("reason")))
	} else if ok {
		found = append(found, fmt.Sprintf("The election took %s. Usually it takes some milliseconds: "+
			"were hosts or disks overloaded? Run `vipd doctor`.", display.Span(took)))
	}
	if took := f.unitsStopped.duration("took"); took >= whole/3 {
		found = append(found, fmt.Sprintf("The units took %s to stop.", display.Span(took)))
	}
	if took := f.unitsStarted.duration("took"); took >= whole/3 {
		found = append(found, fmt.Sprintf("The units took %s to start.", display.Span(took)))
	}
	if f.stopTook >= whole/3 {
		found = append(found, fmt.Sprintf("The VIP waited %s for the notify script to stop the service. "+
			"`hooks.stop_last: true` moves the VIP first, if the service may briefly run on two hosts; "+
			"otherwise make the script quicker.", display.Span(f.stopTook)))
	}
	if took := f.started.duration("took"); took >= whole/3 {
		found = append(found, fmt.Sprintf("The notify script took %s to start the service. "+
			"For switchovers, `hooks.prepare` can start it in advance.", display.Span(took)))
	}
	return found
}

// hasEvents reports whether a member has events between from and the restoration of
// service.
func (f facts) hasEvents(by string, from time.Time) bool {
	s := first(f.events, from, func(s memberEvent) bool { return s.by == by })
	return s.by != "" && !s.Time.After(f.stages.end())
}

// gaps lists the missing evidence, and the uncertainty between the members'
// clocks.
func (i Incident) gaps(f facts, zone *time.Location) []string {
	var found []string
	var within control.Millis
	began := f.stages.gained
	if !f.stages.silent.IsZero() {
		began = f.stages.silent
	}
	for _, m := range i.Members {
		switch {
		case m.Missing != "":
			found = append(found, fmt.Sprintf("The events of %s: %s", m.Name, m.Missing))
		case m.Complete.After(began) && !f.hasEvents(m.Name, began): // it may have restored earlier events from its disk
			found = append(found, fmt.Sprintf("The events of %s before %s: vipd started then, or has discarded them.",
				m.Name, m.Complete.In(zone).Format(time.DateTime)))
		}
		within = max(within, m.Within)
	}
	if within.Duration() >= time.Millisecond {
		found = append(found, fmt.Sprintf("The order of events on different hosts that are less than %.1f ms apart.", within.Duration().Seconds()*1000))
	}
	return found
}
