package services

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/services/systemd"
)

// This file decides whether a unit that does not run has failed. Not every outage is a failure: systemd may be
// restarting the unit, an operator may have asked for a restart, a package upgrade may be replacing it, or the host may
// be shutting down. A failover for those would interrupt the service for longer than they do.
//
// An outage is the time from when a running unit stops running until it runs again. Each cause has its own time limit,
// after which the unit is down.

// Phase is what the state of a unit means for the service.
type Phase int

// The phases. Only Down is a failure.
const (
	Unknown    Phase = iota // systemd has not answered yet
	Up                      // the unit runs
	Restarting              // it ran, and is expected back
	Abandoned               // a package upgrade has stopped it, and has ended without starting it
	Shutdown                // it stops because the host shuts down
	Down                    // it does not run, and is not expected back
)

const (
	// silenceLimit is how long the last state counts while systemd cannot be reached. A unit that ran is then only
	// warned of: it serves without systemd, and could not be stopped without it.
	silenceLimit = 90 * time.Second
	// A unit is down after maxCrashes crashes, each within crashWindow of the last. systemd's own limit
	// does not notice a unit that runs for a few seconds each time.
	maxCrashes  = 5
	crashWindow = time.Minute
	// upgradeInterval is how often the end of a package upgrade is looked for.
	upgradeInterval = 100 * time.Millisecond
)

// Verdict is the judgement of a unit.
type Verdict struct {
	Phase  Phase
	Since  time.Time // when Phase began
	Reason string    // completes "the unit is"
	// State is the last observation, on which the verdict rests.
	State Observation
	// Silence is why systemd cannot be reached; nil if it can. State is then the last that it reported.
	Silence error
}

// situation says what else goes on on the host.
type situation struct{ shuttingDown, upgrading bool }

// judge tells the restarts of a unit from its failures. It has no side effects.
type judge struct {
	Service
	Verdict
	silent   time.Time // since when systemd cannot be reached; zero if it can
	crashed  bool      // the present outage began without a command
	aborted  bool      // it has failed only because a stop command has interrupted it, as in its ExecStartPost=
	upgraded bool      // a package upgrade was seen in the present outage, or may have been missed
	crashes  int       // in a row
	crash    time.Time // when the last was counted
	restarts uint32    // the count of its restarts when it last ran
}

// note records an answer of systemd.
func (j *judge) note(s Observation, err error, now time.Time) {
	if err != nil {
		j.Silence = err
		if j.silent.IsZero() {
			j.silent = now
		}
		return
	}
	if j.State.Activity != Unseen && s.Restarts > j.State.Restarts {
		if now.Sub(j.crash) > crashWindow {
			j.crashes = 0
		}
		j.crashes = j.crashes + int(s.Restarts-j.State.Restarts)
		j.crash = now
		j.crashed = true
	}
	j.aborted = s.Failed && !s.Unverified && (j.State.Stopping || j.aborted)
	if s.Restarts < j.State.Restarts { // somebody has started it again
		j.crashes = 0
	}
	if s.runs() {
		j.restarts = s.Restarts
	}
	j.State = s
	j.silent = time.Time{}
	j.Silence = nil
}

// isCommanded reports whether the situation matters: the unit ran, and a command may have stopped it.
func (j *judge) isCommanded() bool {
	return (j.Phase == Up || j.Phase == Restarting) && !j.State.runs()
}

// update updates the verdict. It returns when to call it again if nothing is noted; zero means never.
func (j *judge) update(host situation, now time.Time) (again time.Time) {
	phase, reason, again := j.decide(host, now)
	if phase != j.Phase {
		j.Since = now
	}
	j.Phase = phase
	j.Reason = reason
	if phase != Restarting {
		j.crashed = false
		j.upgraded = false
	}
	return again
}

// decide returns the unit's phase, the reason for it, and when that may change without a new state.
func (j *judge) decide(host situation, now time.Time) (Phase, string, time.Time) {
	s := j.State
	never := time.Time{}
	absent := errors.Is(j.Silence, systemd.ErrAbsent)
	overdue := j.Silence != nil && now.Sub(j.silent) >= silenceLimit
	switch {
	case overdue && !absent && j.Phase == Up:
		j.State.Warning = unreachable(j.Unit, j.Silence)
		return Up, j.Reason, never
	case overdue, absent:
		j.State = Observation{}
		return Down, "unknown: " + j.Silence.Error(), never
	case j.Silence != nil:
		return j.Phase, j.Reason, j.silent.Add(silenceLimit)
	case j.crashes >= j.allowedCrashes() && now.Sub(j.crash) < crashWindow:
		return Down, strings.TrimSuffix(fmt.Sprintf("crashing: systemd has restarted it %s: %s", times(j.crashes), s.Words), ": "), j.crash.Add(crashWindow)
	case s.runs():
		return Up, s.Text, never
	case j.Phase == Shutdown, j.isCommanded() && host.shuttingDown:
		return Shutdown, "stopping with the host", never
	case j.Phase == Abandoned && s.isInactive():
		return Abandoned, s.Text, never
	// A unit that has not been seen running gets no time to come back.
	case j.Phase != Abandoned && !j.isCommanded():
		return Down, s.Text, never
	}
	return j.decideOutage(host, now)
}

// decideOutage judges a unit that ran and does not run now.
func (j *judge) decideOutage(host situation, now time.Time) (Phase, string, time.Time) {
	s := j.State
	began := now
	never := time.Time{}
	if j.Phase == Restarting {
		began = j.Since
	}
	j.crashed = j.crashed || (!s.Commanded && !s.isInactive())
	if j.isFirstStart() && j.StartTimeout == 0 {
		return Restarting, "restarting", never // systemd ends it after the unit's TimeoutStartSec=
	}
	limit := j.outageLimit()
	again := began.Add(limit)
	if s.isInactive() || s.Stopping {
		switch clean := !j.crashed && (!s.Failed || j.aborted); {
		case clean && host.upgrading:
			j.upgraded = true
			again = now.Add(upgradeInterval)
		case clean && j.upgraded && s.isInactive():
			return Abandoned, s.Text, never
		case !clean || !j.upgraded:
			return Down, s.Text, never
		}
	}
	switch {
	case limit == 0:
		return Down, s.Text, never
	case now.Sub(began) >= limit:
		return Down, fmt.Sprintf("still %s after %v", s.Text, limit), never
	case j.upgraded:
		return Restarting, "stopped for a package upgrade", again
	}
	return Restarting, "restarting", again
}

// isFirstStart reports whether systemd is starting the unit for the first time in this outage, and no restart_timeout
// limits that. Such a start may be a recovery, which would take as long on any other host.
func (j *judge) isFirstStart() bool {
	limited := j.crashed && j.RestartIsLimited
	return j.State.Starting && j.State.Restarts <= j.restarts+1 && !limited
}

// outageLimit returns how long the present outage may last.
func (j *judge) outageLimit() time.Duration {
	switch {
	case !j.crashed:
		return j.StopTimeout + j.StartLimit()
	case j.isFirstStart():
		return j.RestartTimeout + j.StartTimeout
	}
	return j.RestartTimeout
}

// allowedCrashes returns the number of crashes in a row at which a unit is down. A restart_timeout of 0 tolerates none.
func (j *judge) allowedCrashes() int {
	if j.RestartTimeout == 0 {
		return 1
	}
	return maxCrashes
}

func times(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}
