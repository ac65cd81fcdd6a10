package agent

import (
	"fmt"
	"time"

	"github.com/vipd/vipd/election/lease"
)

// warmupLifetime is how long, beyond the drain time, a warmed-up service keeps
// running if the switchover does not happen.
const warmupLifetime = 2 * time.Minute

// Warmup is the state of the prepare hook, which readies the service for a
// switchover to this host.
type Warmup struct {
	Request int       `json:"Request"` // ID of the request waiting for the prepare hook; 0 if none
	Running bool      `json:"Running"` // the hook is running
	Until   time.Time `json:"Until"`   // when to stop the warmed-up service; zero if there is none
}

// end records that the MASTER hook takes over the service, or that the service
// is stopped.
func (w *Warmup) end() { w.Until = time.Time{} }

// notePrepareAsked queues a request to run the prepare hook.
func (d *decision) notePrepareAsked(e PrepareAsked) {
	err := d.checkCanTakeOver()
	if err == nil && d.Warmup.Request != 0 {
		err = errPreparing
	}
	if err != nil || !d.Policy.Prepare {
		d.do(Reply{Request: e.Request, Err: err})
		return
	}
	d.Warmup.Request = e.Request
}

// answerWarmup answers the pending prepare request, if any. A request must get only one answer: a second would block
// the agent for ever.
func (d *decision) answerWarmup(err error) {
	if d.Warmup.Request != 0 {
		d.do(Reply{Request: d.Warmup.Request, Err: err})
		d.Warmup.Request = 0
	}
}

// warmUp runs the requested prepare hook once no other script runs.
func (d *decision) warmUp() {
	w := &d.Warmup
	if w.Request == 0 || w.Running || d.Orders.Done {
		return
	}
	// The check is repeated ahead of the wait for other scripts, so that the holder gets a refusal at once.
	if err := d.checkCanTakeOver(); err != nil {
		d.answerWarmup(err)
		return
	}
	if d.scriptRunning() || d.inGrace() {
		return
	}
	w.Running = true
	w.Until = d.now.Add(d.Policy.DrainTime + warmupLifetime)
	d.do(RunPrepare{Request: w.Request, Reason: "the holder is about to hand over to this host"})
}

// checkCanTakeOver returns why this host cannot accept a switchover, or nil.
func (s State) checkCanTakeOver() error {
	switch fitness, problem := s.fitnessAndReason(); {
	case s.Orders.Stopping:
		return errStopping
	case s.Removal.Active:
		return errRemoved
	case s.Lease.Leading || s.Lease.Held:
		return errAlreadyLeader
	case fitness != lease.Ready:
		return fmt.Errorf("this host is not ready: %s", problem)
	}
	return nil
}

func (d *decision) notePrepareDone(e PrepareDone) {
	w := &d.Warmup
	w.Running = false
	d.answerWarmup(e.Err)  // an exit may have answered already
	if !w.Until.IsZero() { // no hook has begun meanwhile
		w.Until = d.now.Add(d.Policy.DrainTime + warmupLifetime)
	}
}

// expireWarmup stops a warmed-up service if the switchover did not happen, or if another host waits for the service to
// stop. It does so by rerunning the hook for the current role.
func (d *decision) expireWarmup() {
	w := &d.Warmup
	if w.Until.IsZero() || w.Request != 0 || (d.now.Before(w.Until) && !d.Run.Awaited) {
		return
	}
	w.end()
	d.Hook.repeat()
}
