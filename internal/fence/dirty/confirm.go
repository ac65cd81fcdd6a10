package dirty

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// This file applies `vipd confirm-stopped`: an operator's statement that the service does not run on a host. A
// confirmation is the weakest proof, so the host's own knowledge comes first. A host on which vipd runs applies the
// confirmation itself, and only to its failed stops. Another host writes the confirmation into the record only if the
// confirmed host is down.

// ErrUnknownHost is the error of [Access.Confirm] for a host that is no member, and not on record.
var ErrUnknownHost = errors.New("no such host")

// Confirm takes an operator's word about a host, given by name or ID; "" is this host. If the host is silent, the
// confirmation covers all resources of the group. Otherwise it covers the failed stops, and what no group looks after
// there. changed reports whether anything was on record.
func (g *Access) Confirm(ctx context.Context, who string) (changed bool, err error) {
	records, err := g.readForConfirmation(ctx, who)
	if err != nil {
		return false, err
	}
	self := g.keeper.log.Self()
	scope := g.members.Scope()
	concerns := g.concerns()
	known := who == "" || who == self.Name || who == self.ID
	if known {
		changed = slices.ContainsFunc(g.keeper.ownRuns(), concerns)
		err = g.ConfirmHere(ctx)
	}
	for _, s := range g.gather(records, scope.Unreleased, Run{}, false) {
		if (s.Name != who && s.ID != who) || (s.ID == self.ID && slices.ContainsFunc(g.keeper.ownRuns(), concerns)) {
			continue
		}
		// The group's leader may be running the service rightfully, so its present run is never confirmed away.
		covers := func(r Run) bool { return concerns(r) && (r.Group != g.name || r.Left || s.ID != scope.Leader) }
		known = true
		if s.unreleased || s.peer.Unmanaged || Untag(s.peer.StopFailure) != "" || slices.ContainsFunc(s.record.Runs, covers) {
			changed = true
			err = errors.Join(err, g.confirmOther(ctx, *s, s.proof(covers, scope.Term)))
		}
	}
	if !known {
		return false, ErrUnknownHost
	}
	return changed, err
}

// readForConfirmation returns the present records. That can take seconds, without a leader or with a silent member. The
// operator's word is not about a stop that fails meanwhile, so such a failure is an error. What the leader has at once is
// no news, since this host's copy of the log may only have lagged.
func (g *Access) readForConfirmation(ctx context.Context, who string) ([]Record, error) {
	own := g.keeper.ownRuns()
	soon, cancel := context.WithTimeout(ctx, briefAnswer)
	defer cancel()
	before := g.failureOn(who, own, g.readRecords(soon))
	g.daemon.CatchUp(ctx)
	records := g.readRecords(ctx)
	if failure := g.failureOn(who, g.keeper.ownRuns(), records); failure != "" && failure != before {
		return nil, hint.New("a stop has failed while the command waited: "+failure, "make sure that the service has stopped, and repeat the command")
	}
	return records, nil
}

// readRecords returns the leader's records, or else this host's copy from before the call. The leader's failure to answer
// shows when a proof is written.
func (g *Access) readRecords(ctx context.Context) []Record {
	copied := g.keeper.Records()
	if all, err := g.keeper.log.Write(ctx, nil); err == nil {
		return all
	}
	return copied
}

// failureOn returns the failed stop of a host that is named as for [Access.Confirm]. own are the runs of this host.
func (g *Access) failureOn(who string, own []Run, records []Record) (failure string) {
	concerns := g.concerns()
	if self := g.keeper.log.Self(); who == "" || who == self.Name || who == self.ID {
		return firstFailure(filter(own, concerns))
	}
	for _, r := range filter(records, func(r Record) bool { return r.Name == who || r.ID == who }) {
		failure = cmp.Or(failure, firstFailure(filter(r.Runs, concerns)))
	}
	return failure
}

// confirmOther writes the proof for a host, unless the host knows better.
func (g *Access) confirmOther(ctx context.Context, s suspect, p proof) error {
	// The member itself is asked first, since a proof that this host writes could clear a run that the member sees
	// running.
	if s.peer.ID != "" {
		if done, err := g.confirmOn(ctx, s, p); done {
			return err
		}
	}
	p.presumed = true
	if err := g.keeper.clear(ctx, p); err != nil {
		return err
	}
	if err := g.recordRelease(ctx, p); err != nil || !s.peer.Unmanaged {
		return err
	}
	return g.members.ForgetUnmanaged(ctx, s.ID)
}

// confirmOn leaves a confirmation to the member that it is about. done is false if the member is down, or has no group
// to which it could pass the confirmation.
func (g *Access) confirmOn(ctx context.Context, s suspect, p proof) (done bool, err error) {
	runs := func(r Run) bool { return !r.Left && p.covers(r) }
	a, err := g.ask(ctx, s, Question{})
	// A host that the cluster's leader hears is not down, even if this one cannot reach it. The confirmation is then
	// refused.
	if err != nil {
		return g.daemon.Runs(ctx, s.ID), hint.New("vipd runs on "+s.Name+", and does not answer this host", "run the command on "+s.Name+", or power it off")
	}
	asking, cancel := context.WithTimeout(ctx, 2*cleanFlush+max(time.Second, g.members.Scope().Detect))
	defer cancel()
	if err := g.members.ConfirmOn(asking, s.ID); err != nil {
		return slices.ContainsFunc(a.Runs, runs), err
	}
	// The member is asked again, because a confirmation covers only its failed stops. The release is recorded only if
	// nothing else may run there.
	if a, err = g.ask(ctx, s, Question{}); err != nil || slices.ContainsFunc(a.Runs, runs) {
		return true, nil // the holder asks it until the rest has stopped
	}
	return true, g.recordRelease(ctx, p)
}

// ConfirmHere implements [Handler].
func (g *Access) ConfirmHere(ctx context.Context) error {
	concerns := g.concerns()
	// The runs are read before the confirmation removes them, to tell the operator if none was a failed stop.
	runs := filter(g.keeper.answer(Question{}).Runs, func(r Run) bool { return concerns(r) && !r.Serves })
	// The daemon goes first, since it refuses the confirmation for an item that is seen running.
	if err := g.daemon.Confirm(ctx); err != nil {
		return err
	}
	g.keeper.change(func(o *own) {
		o.acceptProof(func(r Run) bool { return concerns(r) && !o.lists(r.Items) }) // a probe decides about those
	})
	if len(runs) > 0 && !slices.ContainsFunc(runs, func(r Run) bool { return r.Left || r.Failure != "" }) {
		return hint.New("no stop has failed on "+g.keeper.log.Self().Name+", and vipd has yet to see the service stop there",
			"wait for that, or stop it there by hand")
	}
	ctx, cancel := context.WithTimeout(ctx, cleanFlush)
	defer cancel()
	_ = g.keeper.flush(ctx) // it goes on in the background, and this host's answers count meanwhile
	return nil
}
