package systemd

import (
	"fmt"
	"slices"
)

// This file decides whether a unit in the state "failed" has failed to stop. systemd uses that one state for a crash, a
// failed start and a failed stop command. Only the last may have left something behind that keeps another host from
// starting, and taking a crash for it would fence a host needlessly. So the exit status of each command is examined.

// command is an entry of a property such as ExecStop. Its times are in microseconds, and 0 if there is none.
type command struct {
	Path                 string
	Argv                 []string
	Ignored              bool // it has the prefix "-"
	BeganRealtime, Began uint64
	EndedRealtime, Ended uint64
	PID                  uint32
	Code, Status         int32 // as in waitid(2)
}

// exited is CLD_EXITED.
const exited = 1

// failure says how c has failed; "" if it has not.
func (c command) failure(timeout uint64) string {
	switch {
	case c.Began == 0 || c.Ignored:
		return ""
	case c.Ended == 0 || (timeout > 0 && c.Ended-c.Began >= timeout):
		return "timed out"
	case c.Code != exited:
		return fmt.Sprint("was ended by signal ", c.Status)
	case c.Status != 0:
		return fmt.Sprint("exited with ", c.Status)
	}
	return ""
}

// lastRun is what systemd recalls of a service or a socket that has failed.
type lastRun struct {
	// result is the property Result, such as exit-code.
	result string
	start  []command // in their order
	// stop and stopPost are the commands of stopKey and of ExecStopPost=.
	stop, stopPost []command
	stopKey        string // the name of stop
	timeout        uint64 // of each stop command
	// wasActive says that the start had completed in this run.
	wasActive bool
	mainEnded uint64 // when the main process ended the unit's run, if it has
	// mainFailed says that the main process explains the result: it has failed, or has ended by itself.
	mainFailed bool
	// hasProcesses says that the unit runs as processes in its control group, unlike a socket or a one-shot service.
	hasProcesses bool
}

// failedStop names the stop command that has failed; "" if none has.
func (r lastRun) failedStop() string {
	if !r.wasActive && (len(r.start) == 0 || r.start[0].Began == 0 || r.start[0].failure(0) != "") {
		return "" // no start command is known to have done anything that is to be undone
	}
	for _, c := range r.stop {
		outlived := r.mainEnded != 0 && r.mainEnded < c.Began // as `kill $MAINPID` after a crash
		if how := c.failure(r.timeout); how != "" && !outlived {
			return fmt.Sprintf("its %s=%s %s", r.stopKey, c.Path, how)
		}
	}
	for _, c := range r.stopPost {
		if how := c.failure(r.timeout); how != "" {
			return fmt.Sprintf("its ExecStopPost=%s %s", c.Path, how)
		}
	}
	if r.isForgottenFailure() {
		return "one of its stop commands has failed (" + r.result + ")"
	}
	return ""
}

// isForgottenFailure reports whether only a stop command explains the result. A daemon-reload erases how each has ended.
func (r lastRun) isForgottenFailure() bool {
	all := slices.Concat(r.stop, r.stopPost)
	forgotten := !slices.ContainsFunc(slices.Concat(r.start, all), func(c command) bool { return c.Began != 0 })
	canFail := slices.ContainsFunc(all, func(c command) bool { return !c.Ignored })
	commandFailed := slices.Contains([]string{"exit-code", "signal", "core-dump", "timeout"}, r.result)
	return forgotten && !r.mainFailed && canFail && commandFailed
}
