package timing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// A change of detect, the failure detection timeout, takes two steps. First every host stores the old and the new
// value, and then only the new one. Each step is a [cluster.Timing] in the cluster's log, with a number that grows, and
// the leader may take the next one only when all hosts have applied the last. This file asks the hosts which step they
// have (Rule "detect", test/model/detect.pml).
//
// Comparing the numbers would be wrong. A downgrade can erase the steps from a host's identity and snapshots, and a
// snapshot passes the gap on to lagging hosts. A leader that has forgotten them can then use a number again for other
// values. So the leader compares whole steps.

// hostTiming is what a host says about its detect. The leader fills in the unexported fields.
type hostTiming struct {
	// Latest is the newest step that the host knows, from its replicated state or its disk.
	Latest cluster.Timing `json:"latest"`
	// Applied is the last step that is on its disk and fully in effect. It lags behind Latest during a change.
	Applied cluster.Timing `json:"applied"`

	name  string // of the host, for messages
	err   error  // the host has not answered, and the steps mean nothing
	fixed bool   // its release cannot change detect
}

// survey asks all hosts for their steps. The survey includes the non-voters, which may get a vote at any time. own is
// this host's step.
func (c *Changer) survey(ctx context.Context, own cluster.Timing) []hostTiming {
	servers := slices.DeleteFunc(slices.Clone(c.group.View.Configuration().Servers), group.IsStored)
	hosts := make([]hostTiming, len(servers))
	var asking sync.WaitGroup
	for i, s := range servers {
		asking.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, group.BriefTimeout+2*c.group.Protocol.RaftDetect())
			defer cancel()
			h, err := apiDetectStep.Call(ctx, c.peers, string(s.Address), rpc.None{})
			if errors.Is(err, rpc.ErrLegacyPeer) {
				h, err = c.askEarlierRelease(ctx, s, own)
			}
			_, m, _ := c.group.Find(string(s.ID))
			h.name = m.Name
			h.err = err
			hosts[i] = h
		})
	}
	asking.Wait()
	return hosts
}

// askEarlierRelease infers the step of a host that reports only its present detect and, at most, a number.
func (c *Changer) askEarlierRelease(ctx context.Context, s raft.Server, own cluster.Timing) (hostTiming, error) {
	number, err := apiDetectApplied.Call(ctx, c.peers, string(s.Address), rpc.None{})
	fixed := errors.Is(err, rpc.ErrLegacyPeer)
	if err != nil && !fixed {
		return hostTiming{}, err
	}
	info, err := rpc.ClusterCall.Call(ctx, c.peers, string(s.Address), rpc.None{})
	step := cluster.Timing{Number: number, Detect: info.Detect}
	// With this host's number and the detect that follows from its step, the host is taken to have that step.
	if number == own.Number && info.Detect == own.Shorter() {
		step = own
	}
	return hostTiming{Latest: step, Applied: step, fixed: fixed}, err
}

// AnswerEarlierLeader returns the number of the applied step to a leader that compares nothing else, unless that leader
// would take it for one of its own steps.
func (t *Host) AnswerEarlierLeader(ctx context.Context, _ rpc.None) (uint64, error) {
	applied := *t.applied.Load()
	step, err := apiDetect.CallLeader(ctx, t.peers, rpc.None{})
	if err == nil && applied.Number >= step.Number && applied != step {
		err = diag.DetectForgotten().Err()
	}
	return applied.Number, err
}

var errDetectLags = errors.New("has not applied the last change of detect yet")

// awaitApplied is appliedEverywhere, but gives hosts that are finishing a step a moment.
func (c *Changer) awaitApplied(ctx context.Context, step cluster.Timing) error {
	for began := c.group.Now(); ; {
		err := c.appliedEverywhere(ctx, step)
		if !errors.Is(err, errDetectLags) || c.group.Now().Sub(began) > group.CommitTimeout+2*c.group.Detect() || !wait.Sleep(ctx, c.group.Detect()/2) {
			return err
		}
	}
}

// appliedEverywhere returns nil if all hosts have applied exactly this step.
func (c *Changer) appliedEverywhere(ctx context.Context, step cluster.Timing) error {
	for _, h := range c.survey(ctx, step) {
		switch {
		case h.err != nil:
			return hint.New(fmt.Sprintf("a change of detect needs all hosts, and %s does not answer: %v", h.name, h.err),
				"start vipd there, or remove it with `vipd remove "+h.name+"`")
		case h.fixed:
			return hint.New(h.name+" runs a version of vipd that cannot change detect", "upgrade all hosts first")
		case h.Applied != step:
			return hint.Add(fmt.Errorf("%s %w", h.name, errDetectLags), "repeat the command later")
		}
	}
	return nil
}

// agreedTiming returns the current step. If a host knows another, it first commits the step again under a higher number,
// which all hosts accept.
//
// No change completes before this host has stored its first step, and releases that would forget that one refuse to start
// on it. So this host always knows the value in force, but may have missed how a change has ended.
func (c *Changer) agreedTiming(ctx context.Context) (cluster.Timing, error) {
	own, err := c.settledTiming(ctx)
	if err != nil {
		return own, err
	}
	step := own
	highest := own.Number
	agreed := true
	for _, h := range c.survey(ctx, own) {
		if h.err != nil || h.Latest == own {
			continue
		}
		highest = max(highest, h.Latest.Number)
		// That host has seen the end of the change that this one takes to be in progress, so its value is the one in
		// force.
		if own.Next != 0 && (h.Latest.Number > own.Number || h.Latest == cluster.Timing{Detect: own.Next}) {
			step = cluster.Timing{Detect: h.Latest.Detect}
			agreed = false
		}
		// A release that cannot change detect would ignore a repeated step too.
		agreed = agreed && h.fixed
	}
	if agreed {
		return own, nil
	}
	return c.commitStep(ctx, highest, step.Detect, step.Next)
}

// commitStep commits a step whose number exceeds after. The number also exceeds the last index of the log, which
// survives a downgrade, and which the earlier steps' numbers have not passed.
func (c *Changer) commitStep(ctx context.Context, after uint64, detect, next time.Duration) (cluster.Timing, error) {
	step := cluster.Timing{Number: max(after, c.group.Raft.LastIndex()) + 1, Detect: detect, Next: next}
	return step, c.replicator.Commit(ctx, cluster.Command{Timing: &step})
}
