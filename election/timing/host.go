package timing

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/heartbeat"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/wait"
)

// This file applies a change of detect, the failure detection timeout T, on one host (Rule "detect", test/model/detect.pml).
//
// The leader commits a change in two steps, each a [cluster.Timing] with a number: the first has the old and the new
// value, and the second only the new one. From a step, a host derives two durations. Its detect is the shorter value,
// and sets the length of its leases. Its bound is the longer value, and sets the length of its promises and of the
// quarantine after a start. So every promise outlasts every lease, even while some hosts are a step behind.
//
// A host first stores a step, then moves its detect there gradually, and only then reports the step as applied.

// ruleDetectOrder names the rule that a mutation test disables to make hosts jump straight to the new value.
const ruleDetectOrder = "detect"

// Stepper applies the steps of a change of detect to all groups on this host. change.go has the leader's side.
type Stepper struct {
	host  *group.Host
	peers *rpc.Peers      // of the default group
	beat  *heartbeat.Beat // sends the heartbeats, whose interval follows detect

	mu     lease.Mutex   // guards detect and bound; also held while a group is opened
	detect time.Duration // the T in use now, which may still be on its way to that of the stored step
	bound  time.Duration // the longest T that any member may use; never below detect

	// applied is the last step that is on the disk and whose detect this host has reached; never nil. The leader takes
	// the next step only when all hosts report this one.
	applied atomic.Pointer[cluster.Timing]
	// raftDetect passes requests for longer Raft timeouts to [Stepper.KeepLongerTimeouts].
	raftDetect chan time.Duration
}

// NewHost starts with the cluster's detect as it is on the disk. The configured one is for a host without a cluster.
func NewHost(h *group.Host, configured time.Duration) *Stepper {
	t := &Stepper{host: h, raftDetect: make(chan time.Duration, 1)}
	id := h.Identity.Get()
	step := id.Timing
	if step.Number == 0 {
		step.Detect = cmp.Or(id.Detect, configured)
	}
	t.detect, t.bound = durations(step)
	t.applied.Store(&step)
	return t
}

// Connect gives t the parts that are built after it. Call it before the default group starts.
func (t *Stepper) Connect(peers *rpc.Peers, beat *heartbeat.Beat) {
	t.peers = peers
	t.beat = beat
}

// Hold keeps detect from changing until release is called, so that a group that is being opened misses no change.
func (t *Stepper) Hold() (release func()) {
	t.mu.Lock()
	return t.mu.Unlock
}

// Current returns this host's detect and bound. Once the default group runs, call it only under [Stepper.Hold].
func (t *Stepper) Current() (detect, bound time.Duration) { return t.detect, t.bound }

// durations returns a host's detect and bound in a step (Rule "detect").
func durations(step cluster.Timing) (detect, bound time.Duration) {
	if group.LeftOut(ruleDetectOrder) && step.Next != 0 {
		return step.Next, step.Next
	}
	return step.Shorter(), step.Longer()
}

// Follow applies each new step until ctx ends. The disk may hang.
func (t *Stepper) Follow(ctx context.Context) {
	n := t.host.Cluster
	for ctx.Err() == nil {
		changed := n.Changed.Next()
		if t.host.LatestTiming().Number == t.applied.Load().Number {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		// The disk comes first. approach reads the step from there, so this host never uses a value that a restart
		// would forget.
		if err := t.store(ctx); err != nil {
			n.Log.Debug("the change of detect is not stored yet", zap.Error(err))
		}
		t.approach()
		// This limits the pace to one call of approach per T.
		wait.Sleep(ctx, n.Detect())
	}
}

// store writes a new step to the disk, so that a restart keeps its bound. It takes the step from the leader: a host that
// has joined later finds outdated steps in its log.
func (t *Stepper) store(ctx context.Context) error {
	h := t.host
	if t.host.LatestTiming().Number == h.Identity.Get().Timing.Number {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, group.BriefTimeout+2*h.Cluster.Protocol.RaftDetect())
	defer cancel()
	step, err := apiDetect.CallLeader(ctx, t.peers, rpc.None{})
	if err != nil || step.Number <= h.Identity.Get().Timing.Number {
		return err
	}
	return h.Identity.Change(func(id *datadir.Identity) error {
		id.Detect = step.Detect
		id.Timing = step
		if step.Next != 0 {
			// During a change, leases and promises have different lengths, so the stored identity has no single detect.
			id.Detect = 0
		}
		return nil
	})
}

// approach applies the stored bound, and moves detect toward the stored value by a fifth at most. The age of the last
// heartbeat must stay within the new detect, also on hosts that are a moment ahead. A jump would let the lease expire
// or start an election.
func (t *Stepper) approach() {
	h := t.host
	step := h.Identity.Get().Timing
	if step.Number == 0 {
		return
	}
	target, bound := durations(step)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.detect = min(max(target, t.detect*4/5), t.detect*6/5)
	t.bound = max(bound, t.detect) // a restored host may have missed the step that lowers its detect
	t.beat.SetDetect(t.detect)
	for _, g := range append(h.Groups.All(), h.Cluster) {
		g.Protocol.SetDetect(t.detect, t.bound)
		g.Data.SetDetect(t.bound)
		g.ApplyTimeouts()
	}
	// The step counts as applied only after every group uses it, since the leader may then take the next step.
	if t.detect == target && *t.applied.Swap(&step) != step && step.Next == 0 {
		h.Cluster.Log.Info("detect has changed", zap.Duration("detect", target))
	}
	h.Cluster.Changed.Send()
}

// DetectDiffers returns the error for a joining host whose configured detect, here, is not that of the cluster, there.
func DetectDiffers(here, there time.Duration) error {
	return cluster.Mistake(fmt.Sprintf("detect is %s in the configuration of this host, but %s in the cluster", here, there),
		fmt.Sprintf("write `detect: %s` and restart vipd; `vipd detect %s` changes it for the whole cluster", there, here))
}
