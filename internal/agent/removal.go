package agent

import (
	"context"
	"errors"
)

const reasonRemoved = "the group has left the configuration"

var errRemoved = errors.New(reasonRemoved)

// Removal is the stop of a service that a reload removes from a group that runs on. The role is STOP from the request
// until the reload's policy arrives, since the old hooks could start the service again until then.
type Removal struct {
	Active  bool
	Request int // ID of the request that waits for the stop; 0 once it is answered
}

// StopForRemoval runs the STOP hook and stops the units, and runs no other hook before the next [Agent.Adopt]. It
// blocks until the [Record] has the result. failure is empty if the stop has succeeded. An error means that the agent
// or ctx has ended first.
func (a *Agent) StopForRemoval(ctx context.Context) (failure string, err error) {
	request := int(a.requests.Add(1))
	r := a.submit(ctx, request, RemovalAsked{request})
	return r.HookErr, r.Err
}

func (d *decision) noteRemovalAsked(e RemovalAsked) {
	d.answerRemoval(Reply{Err: errRemoved}) // an earlier request, whose caller has given up
	d.Removal = Removal{Active: true, Request: e.Request}
	d.Hook.want(Stop, 0)
}

// want is [Hook.want], unless the service is being removed.
func (d *decision) want(role Role, term uint64) {
	if !d.Removal.Active {
		d.Hook.want(role, term)
	}
}

// advanceRemoval answers the request once the stop has ended, well or badly.
func (d *decision) advanceRemoval() {
	if d.Removal.Request != 0 && d.Hook.settled() {
		d.endService()
		d.answerRemoval(Reply{HookErr: d.Hook.stopFailure()})
	}
}

// answerRemoval answers the pending request, if any.
func (d *decision) answerRemoval(r Reply) {
	if d.Removal.Request != 0 {
		r.Request = d.Removal.Request
		d.Removal.Request = 0
		d.do(r)
	}
}

// endService reports the last stop. From then on no hook knows the service, so no hook can verify a stop.
func (d *decision) endService() {
	// A report describes the service only while the policy has one. So the last report comes before dropService, and
	// after the two calls that settle its content.
	d.Clearance.withdraw()
	d.updateHooked()
	d.reportRun()
	d.dropService()
}

// end is called for each new policy. A policy that comes before the answer does not belong to the removal.
func (r *Removal) end() { r.Active = r.Request != 0 }

// hasNothingToStart reports whether a removal has left neither a hook nor a unit. A leader then becomes MASTER without
// a start, which would erase the result of the last stop, and end the retries for a unit that has not stopped.
func (s State) hasNothingToStart() bool {
	return s.Hook.Role == Stop && !s.Policy.Service && !s.Policy.hasHook(Master)
}
