package agent

import (
	"time"

	"github.com/vipd/vipd/election/lease"
)

// Step returns the state after e, which happened at now, and the actions to
// perform, in order. Step has no side effects.
//
// It maintains these invariants:
//   - The VIPs are bound only while the gate is armed, and while the lease is
//     held or in its [Grace] period.
//   - The service starts only while no other host is dirty for it, see [Clearance].
//     With fencing, the VIPs wait for that too.
//   - In a switchover the service stops before the VIPs are removed, unless
//     Policy.StopLast is set. After a lost lease the VIPs are removed first.
//   - Leadership is never transferred while clients may reach a VIP here: it
//     is removed, or else it is behind an armed gate or has expired.
//   - Connections are reset only for a successor, or because the service stops; see [Connections].
//   - The holder checks run only between the end of the MASTER hook and the
//     next hook.
func Step(s State, e Event, now time.Time) (State, []Action) {
	d := decision{State: s, now: now}
	d.note(e)
	d.reconcile()
	// These two come last, since they depend on whether reconcile has started a hook. reportRun then moves its action
	// ahead of that start.
	d.updateHooked()
	d.reportRun()
	return d.State, d.actions
}

// decision collects the actions of one step.
type decision struct {
	State
	now      time.Time
	retry    bool // this step is a tick: failed actions may be retried
	surveyed bool // this step has the result of a [Claim], on which a fence may rest
	actions  []Action
}

func (d *decision) do(a Action) { d.actions = append(d.actions, a) }

// note applies an event to the state.
func (d *decision) note(e Event) {
	switch e := e.(type) {
	case LeaseChanged:
		d.noteLease(e)
	case HealthChanged:
		d.noteHealth(e)
	case PolicyChanged:
		d.notePolicy(e)
	case PauseChanged:
		d.notePause(e)
	case GateChecked:
		d.noteGate(e)
	case Bindable:
		d.noteBindable(e)
	case Runnable:
		d.noteRunnable(e)
	case Bound:
		d.noteBound(e)
	case Unbound:
		d.noteUnbound(e)
	case HookDone:
		d.noteHook(e)
	case UnitsStopped:
		d.noteUnitsStopped()
	case ReachedVIP:
		d.Hook.pause()
	case Drifted:
		d.noteDrift(e)
	case StopAsked:
		d.noteStop(e)
	case Tick:
		d.noteTick()
	default:
		d.noteAnswer(e)
	}
}

// noteAnswer applies an event about other members, switchovers or fencing.
func (d *decision) noteAnswer(e Event) {
	switch e := e.(type) {
	case TransferAsked:
		d.noteTransfer(e)
	case Found:
		d.noteFound(e)
	case Prepared:
		d.notePrepared(e)
	case Waited:
		d.noteWaited(e)
	case HandedOver:
		d.noteHandedOver(e)
	case Preempted:
		d.notePreempted(e)
	case Claimed:
		d.noteClaimed(e)
	case Fenced:
		d.noteFenced(e)
	case ReleaseRecorded:
		d.noteReleaseRecorded(e)
	case PrepareAsked:
		d.notePrepareAsked(e)
	case PrepareDone:
		d.notePrepareDone(e)
	case Observed:
		d.noteObserved(e)
	case StopConfirmed:
		d.noteConfirmed(e)
	case RemovalAsked:
		d.noteRemovalAsked(e)
	}
}

// noteTick does the once-a-second work.
func (d *decision) noteTick() {
	d.retry = true
	d.Search.resume()
	d.updateBackoff()
	d.expireWarmup()
	d.retryStop()
	d.rearm()
	d.renew()
}

// reconcile compares the actual state with the desired state and adds the
// actions needed.
func (d *decision) reconcile() {
	d.advanceRemoval()
	d.updateRisks()
	d.reportCondition()
	// A stale switchover ends, and the grace period is brought up to date, before the switch below chooses by them.
	d.abortMoveIfStale()
	d.updateGrace()
	d.updateRestart()
	if !d.Lease.Leading && !d.Search.Running {
		d.refuseTransfer(errLeaseLost)
	}
	switch {
	case d.Orders.Done:
		return
	case d.Move.Stage != Staying:
		d.advanceMove()
	case d.inGrace():
		// grace period: leave the VIPs and the service as they are
	case d.mustHandOver():
		d.seekSuccessor()
		d.hold()
	default:
		d.hold()
	}
	// The switch has chosen the wanted role, and started no hook. startHook does that afterwards, so the hook follows
	// the changes of the VIPs in this step. dropConnections follows startHook, since it acts only while a hook runs.
	d.bequeathConnections()
	d.preempt()
	d.superviseService()
	d.placeVIPs()
	d.updateClearance()
	d.startHook()
	d.dropConnections()
	d.advanceFencing()
	d.warmUp()
	d.recordRelease()
}

// mustHandOver reports whether this host is the leader and should hand over.
func (s State) mustHandOver() bool {
	return (s.Search.Request != nil && s.Lease.Leading) || s.isUnfit()
}

// isUnfit reports whether this host is the leader but is stopping, ineligible
// or unhealthy. In a frozen cluster an unhealthy holder stays as long as it is
// eligible.
func (s State) isUnfit() bool {
	switch fitness := s.fitness(); {
	case !s.Lease.Leading:
		return false
	case s.Orders.Stopping, fitness == lease.Unable:
		return true
	default:
		return fitness != lease.Ready && !s.Lease.isPinned()
	}
}
