package timing

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/wait"
)

// A detect near the round-trip time leaves the cluster without a lease, and a shorter one without the leader that a change
// of detect needs. This file keeps a cluster from getting there, and gets it out.

// roundTripsPerDetect is the least ratio of detect to the round-trip time. A lease of 0.75 T must cover two round trips
// and the 0.15 T between heartbeats, with a margin for jitter.
const roundTripsPerDetect = 5

// checkLowering returns an error if detect is below the old value, and the network between the leader and some host cannot
// carry it. One fast sample per host is enough, since a slow one may be due to a handshake or a write.
func (c *Changer) checkLowering(ctx context.Context, old, detect time.Duration) error {
	if detect > old {
		return nil
	}
	const samples = 5
	slow := c.group.Protocol.Figures().RoundTrips
	for n := 1; ; n++ {
		maps.DeleteFunc(slow, func(id raft.ServerID, took time.Duration) bool {
			return id == c.group.Self || lease.IsStored(id) || !c.group.InConfiguration(id) || took*roundTripsPerDetect <= detect
		})
		if len(slow) == 0 {
			return nil
		}
		if n == samples {
			break
		}
		if err := c.replicator.Barrier(ctx); err != nil { // heartbeats may be seconds apart
			return err
		}
		if !wait.Sleep(ctx, min(c.group.Detect()/4, time.Second)) {
			return context.Cause(ctx)
		}
		latest := c.group.Protocol.Figures().RoundTrips
		for id := range slow {
			slow[id] = min(slow[id], latest[id])
		}
	}
	worst := slices.MaxFunc(slices.Collect(maps.Keys(slow)), func(a, b raft.ServerID) int { return int(slow[a] - slow[b]) })
	_, m, _ := c.group.Find(string(worst))
	took := slow[worst].Truncate(time.Millisecond) + time.Millisecond
	return diag.DetectTooShort(detect, m.Name, took, took*roundTripsPerDetect).Err()
}

// longerTimeoutsLast is how long a host keeps longer Raft timeouts after the last request for them.
const longerTimeoutsLast = 2 * group.CommitTimeout

// askForLongerTimeouts runs while an operator raises detect, until ctx ends. Whenever there is no leader, it times a call to each
// host. If that is slow, it asks all hosts to lengthen Raft's timeouts, to limit at most, so that they can elect one.
func (t *Stepper) askForLongerTimeouts(ctx context.Context, limit time.Duration) {
	n := t.host.Cluster
	for n.Changed.Until(ctx, func() bool { return n.Leader() == "" }) {
		var mu sync.Mutex
		var raftDetect time.Duration
		t.callAll(ctx, func(ctx context.Context, address string) {
			began := n.Now()
			if _, err := rpc.ClusterCall.CallFresh(ctx, t.peers, address, func() rpc.None { return rpc.None{} }); err == nil {
				took := n.Now().Sub(began) // three round trips, with the handshakes
				mu.Lock()
				defer mu.Unlock()
				raftDetect = max(raftDetect, min(2*took, limit))
			}
		})
		if raftDetect > n.Detect() {
			t.callAll(ctx, func(ctx context.Context, address string) {
				_ = apiRaftDetect.Call(ctx, t.peers, address, raftDetect) // a majority is enough
			})
		}
		if !wait.Sleep(ctx, time.Second) {
			return
		}
	}
}

// callAll calls all hosts at once, including this one.
func (t *Stepper) callAll(ctx context.Context, call func(ctx context.Context, address string)) {
	ctx, cancel := context.WithTimeout(ctx, group.CommitTimeout/3) // the command waits CommitTimeout for a leader
	defer cancel()
	var calls sync.WaitGroup
	for _, s := range t.host.Cluster.View.Configuration().Servers {
		if !group.IsStored(s) {
			calls.Go(func() { call(ctx, string(s.Address)) })
		}
	}
	calls.Wait()
}

// handleRaftDetect passes a request for longer Raft timeouts to [Stepper.KeepLongerTimeouts].
func (t *Stepper) handleRaftDetect(_ context.Context, raftDetect time.Duration) error {
	select {
	case t.raftDetect <- min(raftDetect, maxDetect):
	default: // the caller repeats it
	}
	return nil
}

// KeepLongerTimeouts lengthens the timeouts of the cluster's Raft on request, and then for as long as detect is being changed.
// Leases and promises keep their lengths. It runs until ctx ends.
func (t *Stepper) KeepLongerTimeouts(ctx context.Context) {
	var expired <-chan time.Time
	for {
		var raftDetect time.Duration
		select {
		case <-ctx.Done():
			return
		case raftDetect = <-t.raftDetect:
			expired = time.After(longerTimeoutsLast)
		case <-expired:
			if step := t.host.LatestTiming(); step.Next != 0 || step != *t.applied.Load() {
				expired = time.After(longerTimeoutsLast)
				continue
			}
		}
		t.mu.Lock()
		t.host.Cluster.Protocol.SetRaftDetect(raftDetect)
		t.host.Cluster.ApplyTimeouts()
		t.mu.Unlock()
	}
}
