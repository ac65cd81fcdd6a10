package timing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// A change of detect, the failure detection timeout, takes two steps. First every host stores the old and the new
// value, and then only the new one. Each step is a [cluster.Timing] in the cluster's log, with a number that grows, and
// the leader may take the next one only when all hosts have applied the last. This file asks the hosts which step they
// have (Rule "detect", test/model/detect.pml).
//
// Comparing the numbers would be wrong. A host's stored identity and snapshots may lack the steps, and a
// snapshot passes the gap on to lagging hosts. A leader that has forgotten them can then use a number again for other
// values. So the leader compares whole steps.

// hostTiming is what a host says about its detect. The leader fills in the unexported fields.
type hostTiming struct {
	// Latest is the newest step that the host knows, from its replicated state or its disk.
	Latest cluster.Timing `json:"latest"`
	// Applied is the last step that is on its disk and fully in effect. It lags behind Latest during a change.
	Applied cluster.Timing `json:"applied"`

	name string // of the host, for messages
	err  error  // the host has not answered, and the steps mean nothing
}

// survey asks all hosts for their steps. The survey includes the non-voters, which may get a vote at any time.
func (c *Changer) survey(ctx context.Context) []hostTiming {
	servers := slices.DeleteFunc(slices.Clone(c.group.View.Configuration().Servers), group.IsStored)
	hosts := make([]hostTiming, len(servers))
	var asking sync.WaitGroup
	for i, s := range servers {
		asking.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, group.BriefTimeout+2*c.group.Protocol.RaftDetect())
			defer cancel()
			h, err := apiDetectStep.Call(ctx, c.peers, string(s.Address), rpc.None{})
			_, m, _ := c.group.Find(string(s.ID))
			h.name = m.Name
			h.err = err
			hosts[i] = h
		})
	}
	asking.Wait()
	return hosts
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
	for _, h := range c.survey(ctx) {
		switch {
		case h.err != nil:
			return hint.New(fmt.Sprintf("a change of detect needs all hosts, and %s does not answer: %v", h.name, h.err),
				"start vipd there, or remove it with `vipd remove "+h.name+"`")
		case h.Applied != step:
			return hint.Add(fmt.Errorf("%s %w", h.name, errDetectLags), "repeat the command later")
		}
	}
	return nil
}

// agreedTiming returns the current step. If a host knows another, it first commits the step again under a higher number,
// which all hosts accept.
//
// No change completes before this host has stored its first step. So this host always knows the value in force, but
// may have missed how a change has ended.
func (c *Changer) agreedTiming(ctx context.Context) (cluster.Timing, error) {
	own, err := c.settledTiming(ctx)
	if err != nil {
		return own, err
	}
	step := own
	highest := own.Number
	agreed := true
	for _, h := range c.survey(ctx) {
		if h.err != nil || h.Latest == own {
			continue
		}
		agreed = false
		highest = max(highest, h.Latest.Number)
		// That host has seen the end of the change that this one takes to be in progress, so its value is the one in
		// force.
		if own.Next != 0 && (h.Latest.Number > own.Number || h.Latest == cluster.Timing{Detect: own.Next}) {
			step = cluster.Timing{Detect: h.Latest.Detect}
		}
	}
	if agreed {
		return own, nil
	}
	return c.commitStep(ctx, highest, step.Detect, step.Next)
}

// commitStep commits a step whose number exceeds after. The number also exceeds the last index of the log, which
// the earlier steps' numbers have not passed, even if this host has lost them.
func (c *Changer) commitStep(ctx context.Context, after uint64, detect, next time.Duration) (cluster.Timing, error) {
	step := cluster.Timing{Number: max(after, c.group.Raft.LastIndex()) + 1, Detect: detect, Next: next}
	return step, c.replicator.Commit(ctx, cluster.Command{Timing: &step})
}
