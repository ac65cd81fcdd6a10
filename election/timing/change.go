package timing

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// This file is the leader's side of a change of detect, the failure detection timeout T, and the command that asks for
// one (Rule "detect", test/model/detect.pml).
//
// A leader's lease must end before its followers' promises not to vote for another member, and both are fractions of T.
// If each host simply switched, a leader with the longer T could outlast a follower with the shorter one. So a change
// takes two entries of the cluster's log, which are called steps:
//
//  1. The first step has both values. Hosts use the shorter one for leases, and the longer one for promises and for the
//     quarantine after a start.
//  2. Once all hosts have stored that, and all earlier leases and promises have ended, the second step makes the new
//     value the only one. A second step with the old value cancels the change.
//
// A step is a [cluster.Timing], whose Next is 0 unless it is a first step. Any leader completes a change. host.go has
// the hosts' side, survey.go their confirmation, and network.go the limits of the network.

// SetDetect changes detect for the whole cluster, while the holders keep their leases. It blocks until this host uses the
// new value. If ctx ends first, the change continues. The old value cancels a change that is in progress.
func (t *Stepper) SetDetect(ctx context.Context, detect time.Duration) error {
	h := t.host
	if detect > h.Cluster.Detect() {
		// The network may be too slow for the present value to elect the leader that the change needs.
		asking, cancel := context.WithCancel(ctx)
		defer cancel()
		go t.askForLongerTimeouts(asking, detect)
	}
	// first is the leader's step after the request. An earlier one in this host's state says nothing about the outcome.
	var first cluster.Timing
	if err := t.peers.RetryWithoutLeader(ctx, func() (err error) {
		if err = SetDetectCall.CallLeader(ctx, t.peers, detect); err == nil {
			first, err = apiDetect.CallLeader(ctx, t.peers, rpc.None{})
		}
		return err
	}); err != nil {
		return err
	}
	var step cluster.Timing
	if !h.Cluster.Changed.Until(ctx, func() bool {
		step = h.LatestTiming()
		return step.Number >= first.Number && step.Next == 0 && step == *t.applied.Load()
	}) {
		return hint.New(fmt.Sprintf("the change to %s is not complete yet", detect),
			"it continues as soon as all hosts run; `vipd status` warns until it is complete")
	}
	if step.Detect != detect {
		return hint.New(fmt.Sprintf("the change was cancelled: detect is %s", step.Detect),
			"an operator has cancelled it, or the network was too slow for the new value; the leader logs the latter")
	}
	return nil
}

// Changer commits the steps of a change of detect. Its methods run on the leader of the cluster.
type Changer struct {
	group      *group.Group // the default group, whose log has the steps for all groups
	replicator *group.Replicator
	peers      *rpc.Peers
	roster     changeLock // keeps a host from joining between a check of all hosts and the step
}

// NewChanger returns the leader's side of a change. g is the default group.
func NewChanger(g *group.Group, replicator *group.Replicator, peers *rpc.Peers, roster changeLock) *Changer {
	return &Changer{
		group:      g,
		replicator: replicator,
		peers:      peers,
		roster:     roster,
	}
}

// changeLock keeps a change of detect apart from changes of the members.
type changeLock interface {
	// Change runs f exclusively of other changes, once this leader has applied the entries of earlier terms.
	Change(ctx context.Context, f func() error) error
}

// settledTiming returns the current step after a barrier. Like all methods of
// the [Changer], it runs on the leader.
func (c *Changer) settledTiming(ctx context.Context) (cluster.Timing, error) {
	err := c.replicator.Barrier(ctx)
	return c.group.Host.LatestTiming(), err
}

// changeDetect begins or cancels a change.
func (c *Changer) changeDetect(ctx context.Context, detect time.Duration) error {
	if detect < minDetect || detect > maxDetect {
		return cluster.Unknown(fmt.Sprintf("detect cannot be %s", detect), "give a duration from 50ms to 1m")
	}
	return c.roster.Change(ctx, func() error {
		now, err := c.agreedTiming(ctx)
		var next time.Duration
		switch {
		case err != nil:
			return err
		case detect == now.Next, detect == now.Detect && now.Next == 0:
			return nil
		case detect == now.Detect: // safe at any time: no host has a shorter bound or a longer lease than that
		case now.Next != 0:
			return hint.New(fmt.Sprintf("detect is being changed to %s", now.Next), fmt.Sprintf("wait for that, or cancel it with `vipd detect %s`", now.Detect))
		default:
			// A host that is still in the previous change may have a longer lease than either value of this one.
			if err := c.awaitApplied(ctx, now); err != nil {
				return err
			}
			if err := c.checkLowering(ctx, now.Detect, detect); err != nil {
				return err
			}
			next = detect
		}
		_, err = c.commitStep(ctx, now.Number, now.Detect, next)
		return err
	})
}

const (
	minDetect = 50 * time.Millisecond
	maxDetect = time.Minute
)

// CompleteDetectChanges takes the second step of each change while this host leads, until ctx ends.
func (c *Changer) CompleteDetectChanges(ctx context.Context) {
	for ctx.Err() == nil {
		changed := c.group.Changed.Next()
		step := c.group.Host.LatestTiming()
		if step.Next == 0 || !c.group.Leading() {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		if err := c.completeDetectChange(ctx, step); err != nil {
			c.group.Log.Debug("the change of detect is not complete yet", zap.Error(err))
			wait.Sleep(ctx, c.group.Detect())
		}
	}
}

// completeDetectChange commits the second step of the change that step has begun. It does nothing if the change was
// cancelled meanwhile.
func (c *Changer) completeDetectChange(ctx context.Context, step cluster.Timing) error {
	// The wait below may begin only when all hosts have the first step. Until then, a host can still begin a lease of
	// the old length.
	if err := c.appliedEverywhere(ctx, step); err != nil {
		return err
	}
	// Leases from before the first step may still run. One that rests on a witness in an object store lasts longer.
	settling := step.Longer()
	if c.group.Machine.State().Witness.ID != "" {
		settling = lease.StoredDetect(settling)
	}
	if !wait.Sleep(ctx, settling) {
		return context.Cause(ctx)
	}
	return c.roster.Change(ctx, func() error {
		// The wait held no lock, so an operator may have cancelled the change meanwhile.
		if now, err := c.settledTiming(ctx); err != nil || now != step {
			return err
		}
		// The network is checked again, since it may have slowed down. Too short a value would leave no leader to undo
		// the change.
		detect := step.Next
		err := c.checkLowering(ctx, step.Detect, detect)
		if d, slow := diag.Of(err); slow {
			c.group.Log.Warn("cancelling the change of detect", zap.String("reason", d.Text), zap.String("hint", d.Hint))
			detect = step.Detect
		} else if err != nil {
			return err
		}
		_, err = c.commitStep(ctx, step.Number, detect, 0)
		return err
	})
}

var errDetectChanging = hint.New("the cluster is changing detect", "repeat the command when `vipd status` on a member no longer says so")

// AllowsEnrolment returns an error if a host with that detect must not get a certificate now. The certificate lets it
// join, and it would keep promises of the wrong length.
func AllowsEnrolment(now cluster.Timing, detect time.Duration) error {
	switch {
	// Detect has never changed, so the joining host's own comparison with the cluster's value is enough.
	case now.Number == 0:
		return nil
	case now.Next != 0:
		return errDetectChanging
	case detect != now.Detect:
		return DetectDiffers(detect, now.Detect)
	}
	return nil
}

// CheckDetectCurrent returns an error if a joining host got its certificate before the last change of detect: the host
// would keep promises of the old length.
func CheckDetectCurrent(r *group.Group, m cluster.Member) error {
	switch now := r.Host.LatestTiming(); {
	case now.Number == 0, r.InConfiguration(raft.ServerID(m.ID)):
		return nil
	case now.Next != 0:
		return errDetectChanging
	case !slices.ContainsFunc(r.Machine.State().Enrolled, func(e cluster.Enrolment) bool { return e.ID == m.ID && e.Timing == now.Number }):
		return DetectChangedSinceEnrolment(now.Detect)
	}
	return nil
}

// DetectChangedSinceEnrolment returns the error for a joining host whose certificate predates a change to detect.
func DetectChangedSinceEnrolment(detect time.Duration) error {
	return hint.New("detect has changed since this host began to join",
		fmt.Sprintf("run `vipd leave` here, write `detect: %s`, restart vipd, and join with a new token", detect))
}
