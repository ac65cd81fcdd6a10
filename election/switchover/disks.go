package switchover

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/wait"
)

// This file decides when a member with a stalled disk makes way. A stall is a time in which writes are pending and none
// completes, and after H it counts as a hang. A follower then refuses to take over, which costs nobody anything. A
// leader would give up the VIPs, so a leader needs more evidence:
//
//  1. At H/2, or later if its writes usually take that long, it asks the other voters for a test write.
//  2. If a quorum of them completes one, it waits for another H/2, and for as long as the test has taken. Disks that
//     share their storage stall together, and do not recover at quite the same moment.
//  3. If its own write has still not completed, and no switchover is under way, it stops sending heartbeats.
//     The others then elect one of them.
//
// H is shorter while the leader's service has failed, and can so change during a stall.

const (
	// pollInterval is how often a stall is looked at. Nothing is polled while writes complete in time.
	pollInterval = 50 * time.Millisecond
	// The pause between two tests of other disks that stall too grows from the first to the second.
	firstTestPause = 500 * time.Millisecond
	maxTestPause   = 10 * time.Second
)

// Disks watches the disk of one group on this host.
type Disks struct {
	group      *group.Group
	peers      *rpc.Peers
	background *sync.WaitGroup // takes the goroutines that may hang with the disk
	reserved   wait.Signal     // gets a token after each reservation, see reserve.go

	// makesWay says that others have completed a test write during the present stall, and this leader has waited since.
	makesWay atomic.Bool
	// arranged counts the planned elections that are near. A switchover makes way at less cost to clients than silence.
	arranged atomic.Int32
}

// NewDisks returns the monitor of a group. The caller must call [Disks.Apply] whenever the condition of the disk changes.
func NewDisks(g *group.Group, peers *rpc.Peers, background *sync.WaitGroup) *Disks {
	return &Disks{group: g, peers: peers, background: background, reserved: wait.NewSignal()}
}

// Apply tells the lease protocol whether this member must make way for its disk. It may be called inside a write.
func (m *Disks) Apply() {
	leads := m.group.View.Leading(m.group.View.Term())
	m.group.Protocol.SetHanging(m.makesWay.Load() || (m.group.Data.Condition().Hangs && !leads))
}

// awaitsOperator reports whether this leader's disk hangs in a pair whose peer takes over only when it is told to.
func (m *Disks) awaitsOperator() bool {
	confirms := func(id raft.ServerID) bool { return pair.ModeOf(string(id)) == pair.Confirm }
	return m.group.Data.Condition().Hangs && slices.ContainsFunc(m.group.View.Voters(), confirms)
}

// Run watches each long stall until ctx is done.
func (m *Disks) Run(ctx context.Context) {
	for {
		select {
		case <-m.group.Data.Late():
			m.watch(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// watch follows the present stall until it ends.
func (m *Disks) watch(ctx context.Context) {
	speed := m.group.Data.Speed()
	if speed.Stalled.IsZero() || time.Since(speed.Stalled) < speed.Limit/2 { // the signal was for an earlier stall
		return
	}
	// A stall is identified by its start, so that the proof for one stall never counts for the next.
	lasts := func() bool { return m.group.Data.Speed().Stalled.Equal(speed.Stalled) }
	stall, end := context.WithCancel(ctx)
	var proving sync.WaitGroup
	proving.Go(func() {
		// On a disk that is slow anyway, a test for each write would only keep the other disks busy.
		usual := time.Until(speed.Stalled.Add(min(speed.Typical*3/2, speed.Limit)))
		if wait.Sleep(stall, usual) && m.awaitProof(stall) && lasts() {
			m.makesWay.Store(true)
			m.Apply()
		}
	})
	for wait.Sleep(ctx, pollInterval) && lasts() {
		m.Apply() // the member may have stopped leading
	}
	// The proof ends first, or it could set the flag again.
	end()
	proving.Wait()
	m.makesWay.Store(false)
	m.Apply()
}

// awaitProof runs steps 1 and 2, and reports whether they have ended before ctx.
func (m *Disks) awaitProof(ctx context.Context) bool {
	for attempt := 0; ; attempt++ {
		asked := time.Now()
		if m.group.Raft.State() == raft.Leader && m.othersCanWrite(ctx) {
			return m.awaitOwnDisk(ctx, time.Since(asked))
		}
		if !wait.Sleep(ctx, wait.Backoff(attempt, firstTestPause, maxTestPause)) {
			return false
		}
	}
}

// awaitOwnDisk gives this host's disk the time to recover too, after a test that has just taken so long. It reports
// whether ctx has lasted.
func (m *Disks) awaitOwnDisk(ctx context.Context, test time.Duration) bool {
	proven := time.Now()
	for {
		rest := m.group.Data.Speed().Limit/2 + test - time.Since(proven)
		if m.arranged.Load() > 0 {
			rest = pollInterval
		}
		if rest <= 0 {
			return ctx.Err() == nil
		}
		if !wait.Sleep(ctx, min(pollInterval, rest)) {
			return false
		}
	}
}
