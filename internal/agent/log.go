package agent

import (
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/hint"
)

// logChanges logs one line for each operator-visible change that a step made.
func (a *Agent) logChanges(before, after State, e Event) {
	log := a.cfg.Log
	was := before.Hook
	is := after.Hook
	if !after.Policy.Bare && (was.Role != is.Role || (was.Term != is.Term && !was.Since.Equal(is.Since))) {
		level := zap.InfoLevel
		if after.Hook.Role == Fault {
			level = zap.WarnLevel
		}
		events.StateChanged.Log(log, level, zap.String("state", string(after.Hook.Role)), zap.String("previous", string(before.Hook.Role)),
			zap.Uint64("term", after.Lease.Term), zap.String("reason", after.Hook.Reason))
	}
	if !after.Policy.Bare {
		a.logLease(before, after)
	}
	logProblems(log, before, after)
	if after.Service.Restarting && !before.Service.Restarting {
		if p, ok := e.(PolicyChanged); ok && p.Displaced {
			log.Info("restarting the service: a reload has changed an item that comes before the VIPs")
		} else {
			log.Warn("restarting the service: no other host can take over", zap.String("reason", after.Backoff.Failure))
		}
	}
	logMove(log, before, after)
	logFencing(log, before, after, e)
	logEvent(log, before, after, e)
}

func (a *Agent) logLease(before, after State) {
	log := a.cfg.Log
	gained := after.Lease.Held && (!before.Lease.Held || before.Lease.Term != after.Lease.Term)
	switch h := after.Hook; {
	case gained && h.Role == Master && h.Term == after.Lease.Term && h.Since.Equal(before.Hook.Since):
		events.LeaseRegained.Info(log, zap.Uint64("term", after.Lease.Term))
	case gained:
		events.LeaseGained.Info(log, zap.Uint64("term", after.Lease.Term))
	case before.Lease.Held && !after.Lease.Held && before.Move.Stage == Moving:
		events.LeaseReleased.Info(log, zap.Uint64("term", before.Lease.Term))
	case before.Lease.Held && after.inGrace() && after.Restart.InProgress():
		events.LeaseInGrace.Warn(log, zap.Uint64("term", before.Lease.Term), zap.Duration("for", time.Until(after.Grace.Until).Round(time.Millisecond)),
			zap.String("reason", "the restart has outlasted the lease"))
	case before.Lease.Held && after.inGrace():
		events.LeaseInGrace.Warn(log, zap.Uint64("term", before.Lease.Term), zap.Duration("for", after.Policy.Grace),
			zap.String("reason", a.cfg.Election.WhyLost()), a.lostCode())
	case before.Lease.Held && !after.Lease.Held:
		events.LeaseLost.Warn(log, zap.Uint64("term", before.Lease.Term), zap.String("reason", a.cfg.Election.WhyLost()), a.lostCode())
	}
	switch {
	case after.Lease.Frozen && !before.Lease.Frozen:
		log.Info("switchovers are frozen")
	case before.Lease.Frozen && !after.Lease.Frozen:
		log.Info("switchovers are allowed again")
	}
}

func logProblems(log *zap.Logger, before, after State) {
	switch {
	case after.Gate.Armed && !before.Gate.Armed:
		log.Info("gate armed")
	case !after.Gate.Armed && before.Gate.Err != after.Gate.Err:
		log.Error("the gate is not armed; this host does not hold the VIPs", zap.String("error", after.Gate.Err))
	}
	if after.Addresses.UnbindErr != "" && before.Addresses.UnbindErr != after.Addresses.UnbindErr {
		log.Error("the VIPs can't be removed; the gate stays closed", zap.String("error", after.Addresses.UnbindErr))
	}
	logObstacle(log, before.withoutWait().obstacle(), after.withoutWait().obstacle())
	if after.Backoff.Failure != "" && before.Backoff.Failure != after.Backoff.Failure {
		events.CannotHold.Error(log, zap.String("error", after.Backoff.Failure),
			zap.Duration("backoff", after.Backoff.duration()), zap.Int("failures", after.Backoff.Failures))
	}
	switch {
	case after.released() && !before.released():
		log.Error("no host is healthy: releasing the VIPs (all_unhealthy: release)", zap.String("reason", after.unhealthyReason()))
	case after.Search.Alone && !before.Search.Alone:
		log.Warn("this host should hand over, but no other host can take over", zap.String("reason", after.Told.Reason))
	}
}

func logObstacle(log *zap.Logger, before, after string) {
	switch {
	case after != "" && after != before:
		events.CannotHold.Error(log, zap.String("error", after))
	case after == "" && before != "":
		log.Info("this host can hold the VIPs again", zap.String("was", before))
	}
}

// logInterference logs the 1st, 2nd, 4th, 8th, ... change by another program,
// because two programs that fight over a VIP never stop.
func logInterference(log *zap.Logger, i Interference) {
	if i.Times&(i.Times-1) == 0 {
		log.Warn("another program changed the VIPs on this host; reverting the change", zap.String("what", "it "+i.What), zap.Int("times", i.Times))
	}
}

// logMove logs the progress of a switchover.
func logMove(log *zap.Logger, before, after State) {
	was := before.Move
	is := after.Move
	switch {
	case was.Stage == Staying && is.Stage != Staying && is.To == nil:
		log.Info("stopping without a successor", zap.String("reason", is.Reason))
	case was.Stage == Staying && is.Stage != Staying:
		events.SwitchoverStarted.Info(log, zap.String("to", is.To.Name), zap.String("reason", is.Reason))
	case was.Stage != Staying && is.Stage == Staying && was.Stage != Moving && !after.Orders.Done:
		log.Warn("switchover aborted", zap.String("reason", was.Reason), zap.Stringer("stage", was.Stage))
	}
	if is.Stage == Draining && was.Stage != Draining {
		events.Draining.Info(log, zap.Duration("for", after.Policy.DrainTime))
	}
	if after.Preemption.Asking && !before.Preemption.Asking {
		log.Info("asking the leader to hand over to this host", zap.String("reason", after.Lease.Preferred))
	}
}

// awaitsLong reports whether a wait that has lasted is for another host.
func (c Clearance) awaitsLong() bool { return c.Long && len(c.Awaited) > 0 }

func logFencing(log *zap.Logger, before, after State, e Event) {
	if after.Fencing.Running && !before.Fencing.Running {
		events.Fencing.Warn(log, zap.String("previous", after.Fencing.Target.Name), zap.Uint64("term", after.Lease.Term))
	}
	if c := after.Clearance; c.awaitsLong() && !before.Clearance.awaitsLong() {
		log.Warn("the services wait, because a resource may still run on another host", zap.Strings("members", c.Names()))
	}
	switch e := e.(type) {
	case Claimed:
		if e.Err != "" && e.Err != before.Fencing.ClaimErr {
			log.Warn("cannot determine which hosts to fence yet; not binding the VIPs", zap.Uint64("term", e.Term), zap.String("error", e.Err))
		}
	case Fenced:
		if !e.Void {
			logFenced(log.With(zap.String("previous", before.Fencing.Target.Name), zap.Uint64("term", e.Term)), before.Policy, e.Err)
		}
	}
}

func logFenced(log *zap.Logger, p Policy, err string) {
	switch {
	case err == "":
		log.Info("the previous holder is fenced")
	case p.FenceProceeds:
		log.Warn("the previous holder can't be fenced; taking over anyway", zap.String("error", err))
	default:
		log.Error("the previous holder can't be fenced; not binding the VIPs", zap.String("error", err))
	}
}

func logEvent(log *zap.Logger, before, after State, e Event) {
	switch e := e.(type) {
	case PauseChanged:
		if before.Orders.Paused != after.Orders.Paused {
			log.Info("pause changed", zap.Bool("paused", after.Orders.Paused))
		}
	case Drifted:
		if after.Interference != before.Interference {
			logInterference(log, after.Interference)
		}
	case HookDone:
		if h := after.Hook; e.Err != "" && !e.OfUnits { // the units log their own failures
			events.HookFailed.Error(log, zap.String("state", string(e.Role)), zap.String("error", e.Err))
		} else if h.Missing && after.Run.Failure != before.Run.Failure && after.Run.Failure != "" {
			events.HookFailed.Error(log, zap.String("state", string(e.Role)), zap.String("error", after.Run.Failure))
		}
	case PrepareDone:
		if e.Err != nil {
			events.PrepareHookFailed.Error(log, zap.String("error", hint.Text(e.Err)))
		} else {
			log.Info("prepared for a switchover to this host")
		}
	case Prepared:
		if m := before.Move; e.Err != nil && m.ID == e.ID && m.Warm && after.Move.Stage != Staying {
			log.Warn("the successor can't be prepared; continuing the switchover", zap.String("error", hint.Text(e.Err)))
		}
	case Preempted:
		if e.Err != nil {
			log.Warn("the leader does not hand over to this host", zap.String("error", hint.Text(e.Err)))
		}
	case HandedOver:
		if to := before.Move.To; to != nil {
			logHandedOver(log, *to, e.Err)
		}
	}
}

func logHandedOver(log *zap.Logger, to cluster.Member, err error) {
	if err != nil {
		log.Warn("switchover failed", zap.String("to", to.Name), zap.String("error", hint.Text(err)))
		return
	}
	log.Info("handed over", zap.String("to", to.Name))
}

func (a *Agent) lostCode() zap.Field { return zap.String("lost_code", a.cfg.Election.LostCode()) }
