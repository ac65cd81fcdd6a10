package agent

import (
	"strings"
	"time"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence/dirty"
)

// Role is this host's state as passed to the hooks, using keepalived's names.
type Role string

// The roles.
const (
	Master Role = "MASTER" // holds the VIPs
	Backup Role = "BACKUP" // standby: ready to take over, paused, or a witness
	Fault  Role = "FAULT"  // unhealthy, or unable to hold
	Stop   Role = "STOP"   // shutting down, or see [Removal]
)

// Hook tracks the role last passed to the notify hook, and the desired role.
// Intermediate roles that come and go while a hook runs are skipped.
type Hook struct {
	Role     Role      `json:"Role"`     // role of the last hook started; empty before the first
	Term     uint64    `json:"Term"`     // the term of the lease, if Role is Master
	Previous Role      `json:"Previous"` // role of the hook before the last
	Notified Role      `json:"Notified"` // last role before Role for which the notify hook has run
	Since    time.Time `json:"Since"`    // when Role began
	Reason   string    `json:"Reason"`   // why this host is in Role

	Running   bool          `json:"Running"`   // the hook for Role is running
	Err       string        `json:"Err"`       // error of the last finished hook; empty on success
	OfUnits   bool          `json:"OfUnits"`   // Err is that of the [Units], whose jobs count as part of the hook
	Missing   bool          `json:"Missing"`   // the policy has no hook for Role, so only the units' jobs run
	AtVIPs    bool          `json:"-"`         // the units' jobs wait for the VIPs to be bound or removed
	Cancelled bool          `json:"Cancelled"` // the start of the units was cancelled, so the MASTER hook has not run
	Took      time.Duration `json:"Took"`      // how long the last finished hook ran
	Obstacle  string        `json:"Obstacle"`  // why the scripts would fail to start; empty if no cause is known

	Wanted     Role   `json:"Wanted"`
	WantedTerm uint64 `json:"WantedTerm"`
	Again      bool   `json:"Again"` // the hook for Role must run again
}

// want sets the desired role. term is 0 for roles other than MASTER, except
// during a service restart.
func (h *Hook) want(role Role, term uint64) {
	h.Wanted = role
	h.WantedTerm = term
	if role == Fault && h.Role == Fault && term == 0 {
		h.Term = 0 // a restart that ends early has already run this hook
	}
}

// extendTo records that the service keeps running under the lease of a new term.
func (h *Hook) extendTo(term uint64) {
	h.Term = term
	h.WantedTerm = term
}

// repeat schedules the current role's hook to run again, unless that hook is running.
func (h *Hook) repeat() { h.Again = !h.Running }

// settled reports whether the hook for the desired role has finished.
func (h Hook) settled() bool {
	return !h.Running && !h.Again && h.Wanted == h.Role && h.WantedTerm == h.Term
}

// LastNotified returns the last role for which the notify hook has run. The MASTER hook does not run unless the units
// have started.
func (h Hook) LastNotified() Role {
	if h.Role == Master && (h.Cancelled || h.OfUnits) {
		return h.Notified
	}
	return h.Role
}

// Ended returns h as the last finished hook has left it, also while the next one runs.
func (h Hook) Ended() Hook {
	if h.Running {
		h.Running = false
		h.Role = h.Previous
	}
	return h
}

// stopFailure returns the error of the last hook if that hook had to stop the
// service, or "".
func (h Hook) stopFailure() string {
	if h.Running || h.Err == "" || h.Role == Master {
		return ""
	}
	return h.failure()
}

// standingStopFailure is stopFailure until another stop has ended, or a start has begun.
func (h Hook) standingStopFailure() string {
	if h.Role == Master {
		return ""
	}
	return h.Ended().stopFailure()
}

// ownStopFailure is stopFailure without the failures of the units.
func (h Hook) ownStopFailure() string {
	if h.OfUnits {
		return ""
	}
	return h.stopFailure()
}

// failure describes Err.
func (h Hook) failure() string {
	noStopHook := h.Missing && h.Role != Master
	if h.OfUnits || noStopHook {
		return h.Err
	}
	return "the " + string(h.Role) + " hook failed: " + h.Err
}

// noteUnitsStopped ends the failure of a stop that has only taken too long.
func (d *decision) noteUnitsStopped() {
	if d.Hook.OfUnits {
		d.Hook.forgetStopFailure()
	}
}

// end records the result of the running hook.
func (h *Hook) end(e HookDone, now time.Time) {
	h.Running = false
	h.Err = e.Err
	h.OfUnits = e.OfUnits
	h.Cancelled = e.Cancelled
	h.Took = now.Sub(h.Since)
	h.proceed()
}

// pause records that the units' jobs have reached the place of the VIPs in the list.
func (h *Hook) pause() { h.AtVIPs = h.Running }

func (h *Hook) proceed() { h.AtVIPs = false }

// forgetStopFailure records that the service does not run although its stop has failed.
func (h *Hook) forgetStopFailure() {
	if h.stopFailure() != "" {
		h.Err = ""
		h.OfUnits = false
	}
}

// confirmStop records an operator's word that the hook's service does not run. Items that may run must stop first.
func (h *Hook) confirmStop(itemsMayRun bool) {
	if !itemsMayRun {
		h.forgetStopFailure()
	} else if h.stopFailure() != "" {
		h.OfUnits = true
	}
}

func (d *decision) noteHook(e HookDone) {
	d.Hook.Missing = d.Hook.Missing || e.Missing
	// Only a hook can stop what a hook has started. So a missing hook becomes a failure before the result is stored, or
	// [decision.noteStopResult] would take this host for clean.
	if e.Role != Master && d.Hook.Missing && d.Run.Hooked {
		e.Err = strings.TrimSpace(diag.NoStopHook(string(e.Role)) + "\n" + e.Err)
		e.OfUnits = false
	}
	d.Hook.end(e, d.now)
	// The hook has to end first, since repeat ignores a running hook. A cancelled start is no failure, and returns
	// before the backoff below.
	if e.Cancelled {
		d.Hook.repeat()
		return
	}
	if e.Role == Master {
		d.noteStart(e.Err != "")
	} else {
		d.noteStopResult()
	}
	switch {
	case e.Role != Master || (!d.Lease.Held && !d.Restart.InProgress()):
	case e.Err != "":
		d.fail(d.Hook.failure(), d.Policy.HolderChecks)
	case d.Addresses.Complete && d.Addresses.BindErr == "":
		d.endBackoff() // this host can hold after all
	}
}

func (d *decision) noteRunnable(e Runnable) { d.noteObstacle(&d.Hook.Obstacle, e.Err) }

// hasStarted reports whether the MASTER hook of this term succeeded.
func (s State) hasStarted() bool {
	succeeded := !s.Hook.Running && s.Hook.Err == "" && !s.Hook.Cancelled
	return s.Hook.Role == Master && s.Hook.Term == s.Lease.Term && succeeded
}

// RoleForChecks returns the role passed to check scripts. The role is MASTER only from the end of the MASTER hook until
// the service is about to stop or becomes unreachable, so that a script that tests the service on the holder does not
// fail during startup.
func (s State) RoleForChecks() Role {
	switch h := s.Hook; {
	case h.Role == Master && h.settled() && s.serves():
		return Master
	case h.Role == Master, h.Role == "":
		return Backup
	}
	return s.Hook.Role
}

// HolderForScripts returns the name that scripts get as the holder's, given the group's leader if that may hold. A host can
// lead while the hook of another role than MASTER runs, and must not be told to follow itself.
func (s State) HolderForScripts(leader string, isSelf bool) string {
	switch m := s.Move; {
	case leader != "" && !isSelf:
		return leader
	case s.Hook.Role == Master && s.mayHold():
		return leader
	case m.Stage >= Hooking && m.To != nil:
		return m.To.Name
	}
	return ""
}

// roleWithoutLease returns this host's role when it does not hold the lease. The role is empty until every check has
// reported a result.
func (s State) roleWithoutLease() Role {
	s = s.withoutWait()
	switch {
	case s.Orders.Stopping:
		return Stop
	case s.Orders.Paused, s.Policy.Witness, s.onlyExcluded(), s.fitness() == lease.Ready:
		return Backup
	case !s.Health.Known && s.Gate.Armed && s.Hook.Role == "":
		return "" // not known yet
	}
	return Fault
}

// scriptRunning reports whether a notify, prepare or fence hook is running. They
// run one at a time, and the agent decides on the next only when none is
// running.
func (s State) scriptRunning() bool { return s.Hook.Running || s.Warmup.Running || s.Fencing.Running }

// startHook runs the hook for the desired role, unless another script is running, this host is in a grace period, or a
// start has no [Clearance]. The new hook takes over responsibility for a warmed-up service.
func (d *decision) startHook() {
	due := d.Hook.Wanted != "" && !d.Hook.settled() && !d.Orders.Done
	if !due || d.scriptRunning() || d.inGrace() {
		return
	}
	h := &d.Hook
	skipped := h.Wanted == Master && d.hasNothingToStart()
	if h.Wanted == Master && !skipped {
		if !d.mayStart() {
			return
		}
		// The service counts as running before its start, since a start that fails may leave a part of it behind.
		d.Run.start(d.Policy.Service)
	}
	// LastNotified describes the old hook and reason the new one, so the role changes between the two calls.
	h.Notified = h.LastNotified()
	h.Previous = h.Role
	h.Role = h.Wanted
	h.Term = h.WantedTerm
	h.Since = d.now
	h.Running = true
	h.Again = false
	h.Missing = !d.Policy.hasHook(h.Role)
	h.Reason = d.reason()
	d.Warmup.end()
	if skipped {
		h.end(HookDone{Role: Master}, d.now)
		return
	}
	d.do(RunHook{Role: h.Role, Previous: h.Notified, Term: d.Lease.Term, Reason: h.Reason})
}

// reason says why this host is in its role, for the hooks and the log.
func (s State) reason() string {
	_, problem := s.fitnessAndReason()
	switch {
	case s.Removal.Active, s.Orders.Removed:
		return reasonRemoved
	case s.Move.Stage != Staying:
		return s.Move.Reason
	case problem != "":
		return problem
	case s.Hook.Role == Master:
		return "the lease was gained"
	case s.Run.Failure != "":
		return "the last stop has failed"
	case s.Service.Restarting:
		return "the service restarts"
	case s.Hook.Previous == Master:
		return "the lease was lost"
	case s.Hook.Previous == Fault:
		return "healthy again"
	case s.Hook.Role == Stop:
		return "stopping"
	case s.Hook.Previous == Backup && s.Run.Service == dirty.MayRun:
		return "the stop of the service is not verified yet"
	case s.Hook.Previous == Backup && s.Hook.Err != "":
		return "the last run has failed"
	case s.Hook.Previous == Backup:
		return "the switchover to this host did not happen"
	}
	return "started"
}
