package agent

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
)

// Service is the state of the service that the MASTER hook started, according
// to the holder checks.
type Service struct {
	Checking bool `json:"Checking"` // the holder checks run
	ID       int  `json:"ID"`       // of the last [StartChecks]; results with another ID are stale

	Up      bool      `json:"Up"`      // the checks pass, or there are none; valid once the MASTER hook has succeeded
	Since   time.Time `json:"Since"`   // when Up became true
	Passed  bool      `json:"Passed"`  // the checks have passed since the last MASTER hook, which has ended their start periods
	Failure string    `json:"Failure"` // why the running checks fail; empty if they do not
	Drill   bool      `json:"Drill"`   // a drill is the only cause of Failure
	Counted bool      `json:"Counted"` // a failure since the last MASTER hook has been counted in the backoff
	Failed  bool      `json:"Failed"`  // the service has failed on this host and has not been up here since

	Restarting bool      `json:"Restarting"` // the service is being stopped, to be started again
	Restarted  time.Time `json:"Restarted"`  // when the last restart began

	// Renotified says that the service was up when a reload added a hook or the first items, and that the MASTER hook
	// which runs for them, or the checks after it, have not finished yet. Nothing has stopped the service.
	Renotified bool `json:"-"`
}

// maxFailureLength is the maximum length of a failure text, in runes. It leaves
// room for the words around it in the reason sent to the cluster; see [cluster.Brief].
const maxFailureLength = 220

// isUp reports whether the service has been started, and passes the holder checks if there are any.
func (s State) isUp() bool { return s.hasStarted() && (s.Service.Up || !s.Policy.HolderChecks) }

// isUpForClients is isUp, except that a hook which only learns of the present role is no interruption.
func (s State) isUpForClients() bool { return s.isUp() || s.Service.Renotified }

// renotify repeats the hook of the present role, because a reload has added a hook or items that have not seen it.
func (d *decision) renotify() {
	d.Service.Renotified = d.isUpForClients()
	d.Hook.repeat()
}

// serviceState returns the state of the service for the status. A service that has failed on this
// host counts as down until it is up, so the status stays critical through the retries.
func (s State) serviceState() cluster.ServiceState {
	h := s.Hook
	startFailed := h.Role == Master && h.Err != "" && (!h.Running || h.Previous == Master)
	switch {
	case !s.Policy.HolderChecks && startFailed:
		return cluster.ServiceDown
	case !s.Policy.HolderChecks:
		return ""
	case s.isUp():
		return cluster.ServiceUp
	case s.Service.Failed, s.Service.Failure != "":
		return cluster.ServiceDown
	case s.hasStarted():
		return cluster.ServiceStarting
	}
	return ""
}

// serviceFailure returns why the service does not run on this holder, or "". A drill is no failure.
func (s State) serviceFailure() string {
	if s.Hook.Role == Master && !s.Hook.Running && s.Hook.Err != "" {
		return s.Hook.failure()
	}
	if s.Service.Drill {
		return ""
	}
	return s.Service.Failure
}

// describeFailure words the result of a holder check. That of an item is its state.
func (p Policy) describeFailure(result string) string {
	name, state, _ := strings.Cut(result, ": ")
	unit, _, _ := strings.Cut(name, "=") // the check of the key liveness is named UNIT=ADDRESS
	switch items := strings.Fields(p.Items); {
	case slices.Contains(items, name):
		return name + " is " + state
	case slices.Contains(items, unit):
		return "the liveness check of " + unit + " failed: " + state
	}
	return "the service check failed: " + result
}

// startOfPeriods is [StartChecks.Started]. Checks that continue after an interruption get no second start period.
func (s State) startOfPeriods() time.Time {
	if s.Service.Passed {
		return time.Time{}
	}
	return s.Hook.Since.Add(s.Hook.Took)
}

// endChecks records that the holder checks have ended with their process. Their results stay.
func (s *Service) endChecks() { s.Checking = false }

// noteStart records that the MASTER hook has finished.
func (d *decision) noteStart(failed bool) {
	s := &d.Service
	checked := d.Policy.HolderChecks
	s.Up = !checked
	s.Since = d.now
	s.Passed = false
	s.Counted = false
	s.Drill = false
	s.Failed = checked && (s.Failed || failed)
}

// noteService records a result of the holder checks. A failure starts a
// backoff, which ends if the service recovers while this host still holds.
func (d *decision) noteService(v health.ServiceVerdict) {
	s := &d.Service
	if text := []rune(v.Failure); len(text) > maxFailureLength {
		v.Failure = string(text[:maxFailureLength]) + "…"
	}
	switch {
	case !s.Checking || v.ID != s.ID:
	case v.Up && !s.Up:
		recovered := s.Failure != ""
		s.Up = true
		s.Since = d.now
		s.Passed = true
		s.Failure = ""
		s.Failed = false
		if recovered {
			d.endBackoff()
		}
	case v.Failure != "" && (s.Failure == "" || (s.Drill && !v.Drill)):
		s.Up = false
		s.Failure = d.Policy.describeFailure(v.Failure)
		s.Drill = v.Drill
		d.failService(s.Failure, !v.Drill && !s.Counted)
		s.Failed = s.Failed || !v.Drill
		s.Counted = s.Counted || !v.Drill
	case v.Failure != "" && v.Drill == s.Drill:
		present := d.Policy.describeFailure(v.Failure)
		d.Backoff.reword(s.Failure, present)
		s.Failure = present
	}
}

// clearServiceResults clears the holder checks' results after a reload has removed
// all of them.
func (d *decision) clearServiceResults() {
	s := &d.Service
	s.Up = true
	s.Failure = ""
	s.Failed = false
	if d.Backoff.Service {
		d.Backoff.expire(d.now)
	}
}

// retryService is called when the backoff has expired and the service still
// fails on this holder. If no other host can take over, it restarts the
// service, unless an operator has frozen the cluster or paused this host and
// may be working on it.
func (d *decision) retryService() {
	switch s := &d.Service; {
	case s.Drill:
	case d.Lease.Frozen, d.Orders.Paused:
		d.Backoff.prolong(d.now)
	case d.Search.Alone && d.Move.Stage == Staying && !d.Orders.Stopping:
		d.restartService()
	}
}

func (d *decision) restartService() {
	d.Service.Restarting = true
	d.Service.Restarted = d.now
}

// restartWithoutVIPs removes the VIPs before a reload stops an item that they depend on. The next start binds them at
// their place.
func (d *decision) restartWithoutVIPs() {
	d.restartService()
	d.unbind()
}

// runService starts the service. For a restart it runs the FAULT hook first,
// because the MASTER hook alone does not fix a hung service.
func (d *decision) runService() {
	if d.Service.Restarting {
		d.want(Fault, d.Lease.Term)
		if !d.Hook.settled() {
			return
		}
		d.Service.Restarting = false
	}
	d.want(Master, d.Lease.Term)
}

// superviseService runs the holder checks while the service is started,
// reachable and meant to run. Stopping them precedes every other action of the
// step.
func (d *decision) superviseService() {
	s := &d.Service
	serves := d.serves() && d.Move.Stage < Hooking
	s.Restarting = s.Restarting && serves
	keepsRunning := serves && d.Hook.Wanted == Master && d.Hook.WantedTerm == d.Hook.Term && d.serviceFailure() == ""
	upAgain := d.Hook.settled() && d.isUp()
	s.Renotified = s.Renotified && keepsRunning && !upAgain
	switch wanted := d.Policy.HolderChecks && serves && d.hasStarted() && d.Hook.settled(); {
	case wanted && !s.Checking:
		s.Checking = true
		s.ID++
		d.do(StartChecks{ID: s.ID, Started: d.startOfPeriods(), Up: s.Up})
	case !wanted && s.Checking:
		s.Checking = false
		s.Failure = ""
		d.actions = slices.Insert(d.actions, 0, Action(StopChecks{}))
	case !wanted && !d.Restart.InProgress():
		s.Failure = "" // the result of the previous process, whose checks this one has not continued
	}
}

// holderChecks is one call of [Config.CheckService].
type holderChecks struct {
	stop  context.CancelFunc
	ended chan struct{}
}

// wait blocks until the last run of the checks has finished. c is nil if they
// never ran.
func (c *holderChecks) wait() {
	if c != nil {
		<-c.ended
	}
}

func (a *Agent) startChecks(ctx context.Context, x StartChecks) {
	ctx, stop := context.WithCancel(ctx)
	before := a.checks
	checks := &holderChecks{stop, make(chan struct{})}
	a.checks = checks
	a.background.Go(func() {
		defer close(checks.ended)
		defer stop()
		// The last run may still be ending. The goroutine waits for it, so that runs never overlap and the agent does
		// not block.
		before.wait()
		a.cfg.CheckService(ctx, x)
	})
}
