package agent

import (
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/fence/dirty"
)

// This file tracks what may run on this host, and reports it to the host's record in the cluster's log. Other hosts
// start the service on the strength of that record, so doubt always counts as "may run": from before a start until a
// stop has been verified, and also after a stop that has failed.

// The pause before a failed hook runs again doubles from the first to the longest. That is short while other hosts wait
// for the stop, and long if the hook had nothing to stop.
const (
	firstStopRetry   = 5 * time.Second
	longestStopRetry = firstBackoff
	longestIdleRetry = time.Hour
)

// Run is what may run on this host. The host is dirty from before a start until a stop is verified.
type Run struct {
	Service dirty.State           // of what the hooks start
	Failure string                // why the hook has failed to stop it
	Items   map[string]dirty.Item // the units and OCF resources
	Left    bool                  // the record has a service of the group that no hook here knows
	// Awaited says that another host waits for the stop of what runs here.
	Awaited bool
	Retry   time.Time     // when that hook runs again; zero if it need not
	Pause   time.Duration // before the last retry
	// Told is the last report that was issued, so that only changes are reported.
	Told SetRun

	Hooked   bool // a hook has started the service that may run, so only a hook can verify its stop
	Verified bool // a hook has stopped the service since the agent began
	// Presumed says that the host became the holder while the group had no service. If a reload adds one, it may run
	// here although nothing has started it.
	Presumed bool
}

// WithRun returns s, which an earlier process has recorded, with what follows from its hook. mayRun says that no hook
// has stopped the service since its start.
func (s State) WithRun(mayRun bool) State {
	switch h := s.Hook; {
	case mayRun || h.Role == Master:
		s.Run = Run{Service: dirty.MayRun, Failure: h.ownStopFailure()}
	case h.Role != "" && h.ownStopFailure() == "":
		s.Run = Run{Service: dirty.Stopped, Verified: !h.Missing}
	}
	return s
}

// MayRun reports whether the service or one of its items may run on this host.
func (s State) MayRun() bool {
	for _, item := range s.Run.Items {
		if item.State == dirty.MayRun {
			return true
		}
	}
	return s.Run.Service == dirty.MayRun
}

// start records that a start begins, which does nothing in a group without a service.
func (r *Run) start(service bool) {
	r.set(dirty.MayRun)
	r.Presumed = !service
}

// set records a new state of the service, and forgets the failure of the old one.
func (r *Run) set(service dirty.State) {
	r.Service = service
	r.Failure = ""
	r.Retry = time.Time{}
	r.Pause = 0
	r.Hooked = r.Hooked && service == dirty.MayRun
}

// startsByHook reports whether the MASTER hook starts a service whose stop needs proof.
func (p Policy) startsByHook() bool { return p.Exclusive && p.hasHook(Master) }

// updateHooked remembers that a hook has started the service, or has failed to stop it, whatever a reload does next.
func (d *decision) updateHooked() {
	r := &d.Run
	r.Hooked = r.Service == dirty.MayRun && (r.Hooked || d.Policy.startsByHook() || r.Failure != "")
}

// doubtStop is called when a reload adds the first hook. Without one, no stop has verified anything.
func (r *Run) doubtStop() {
	if r.Service == dirty.Stopped {
		r.Service = dirty.Unknown
	}
}

// noteStopResult applies the result of a hook that had to stop the service. Its failure does not make a clean host dirty.
func (d *decision) noteStopResult() {
	if failure := d.Hook.ownStopFailure(); failure == "" {
		d.Run.set(dirty.Stopped)
		d.Run.Verified = d.Run.Verified || !d.Hook.Missing
	} else if d.Run.Service == dirty.MayRun {
		d.Run.Failure = failure
	}
}

// noteObserved takes the state of the items, and what the records say about this host and others.
func (d *decision) noteObserved(e Observed) {
	r := &d.Run
	r.Items = e.Items
	if e.Inherited && d.Policy.Service {
		d.inherit(e.Hooked)
	}
	r.Left = e.Inherited && !d.Policy.Service
	r.Awaited = e.Awaited
	if e.Recovered && d.servesAfterUnitsFailed() {
		d.Hook.repeat() // adopts it, and starts the rest
	}
	d.noteOutage(e)
	d.noteHalt(e.Halted || e.QuorumEnding, !e.Halted)
	d.Clearance.suspect(e.Suspects)
}

// inherit takes over the service that an earlier process has left. If a hook has started that, a change of role without
// a hook has not stopped it.
func (d *decision) inherit(hooked bool) {
	r := &d.Run
	skipped := hooked && r.Service == dirty.Stopped && !r.Verified
	if r.Service == dirty.Unknown || skipped {
		r.Service = dirty.MayRun
		r.Failure = d.Hook.ownStopFailure()
		if (r.Failure != "" || skipped) && !d.Orders.Stopping {
			r.Failure = "" // that hook may have failed long ago, when nobody waited for it
			d.Hook.repeat()
		}
	}
	r.Hooked = r.Hooked || hooked
}

// retryStop repeats a hook that has failed to stop the service, since other hosts wait for the stop. The units are
// retried in the background. A hook that had nothing to stop is repeated too, so that its warning can end, unless it is
// slow and would delay a failover.
func (d *decision) retryStop() {
	r := &d.Run
	longest := longestStopRetry
	if r.Failure == "" {
		longest = longestIdleRetry
	}
	failedQuickly := d.Hook.ownStopFailure() != "" && d.Hook.Took <= slowHook
	failed := (r.Failure != "" || failedQuickly) && d.Policy.Service && d.Hook.settled()
	leaving := d.Orders.Stopping || d.Move.Stage != Staying
	switch {
	case !failed || leaving:
	case r.Retry.IsZero():
		r.Pause = min(max(2*r.Pause, firstStopRetry), longest)
		r.Retry = d.now.Add(r.Pause)
	case !d.now.Before(r.Retry):
		r.Retry = time.Time{}
		d.Hook.repeat()
	}
}

// repeatIdleHook runs a failed hook again that had nothing to start or stop, without a pause and however slow it is.
func (d *decision) repeatIdleHook() {
	failed := d.Hook.ownStopFailure() != "" && d.Run.Failure == "" && d.Hook.settled()
	if failed && !d.Orders.Stopping && d.Move.Stage == Staying {
		d.Hook.repeat()
	}
}

// noteConfirmed applies an operator's confirmation. A confirmation only excuses a stop that has failed, and not a
// service that nobody has tried to stop.
func (d *decision) noteConfirmed(e StopConfirmed) {
	if d.Run.Failure != "" {
		d.Run.set(dirty.Stopped)
	}
	d.Hook.confirmStop(d.MayRun())
	d.do(ConfirmUnits{})
	d.do(Reply{Request: e.Request})
}

// reportRun says what may run here, ahead of all other actions but [StopChecks], if that has changed. The order
// matters: the record must know of a start before the action that makes it.
func (d *decision) reportRun() {
	x := SetRun{Items: d.Run.Items}
	if p := d.Policy; p.Service {
		x.Term = d.Release.Term
		x.Service = d.Run.Service
		x.Failure = d.Run.Failure
		x.Listed = strings.Fields(p.Items)
		x.Marked = d.Clearance.Marked
		x.Serves = d.wantsToServe() || d.inGrace()
		x.Exclusive = p.Exclusive
		x.Ending = d.Orders.Stopping && !d.Orders.Resume && d.MayRun()
		x.Permit = d.mayStart()
		x.Fenced = p.Fence
		x.Lingers = p.Grace > 0
		x.Presumed = d.Run.Presumed && d.Run.Service == dirty.MayRun
		x.Hooked = d.Run.Hooked || (x.Marked && p.startsByHook())
		x.Verified = d.Run.Verified
	}
	if len(x.Items) == 0 {
		x.Items = nil
	}
	if reflect.DeepEqual(x, d.Run.Told) {
		return
	}
	first := slices.IndexFunc(d.actions, func(a Action) bool {
		switch a.(type) {
		case StopChecks, SetRun:
			return false
		}
		return true
	})
	d.Run.Told = x
	if first < 0 {
		first = len(d.actions)
	}
	d.actions = slices.Insert(d.actions, first, Action(x))
}

// servesAfterUnitsFailed reports whether this host stays the holder although its units have failed to start.
func (s State) servesAfterUnitsFailed() bool {
	return s.Hook.Role == Master && s.Hook.OfUnits && s.serves() && s.Move.Stage == Staying
}
