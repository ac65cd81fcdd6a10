package election

import (
	"context"
	"errors"
	"math/rand"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/event"
)

// The methods in this file run on every host.

// pause waits for d. It returns false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// nearEnd returns how long before its end a lease counts as ending. That is enough to reset all
// connections. And it is less than a lease ever has left while members are heard: 0.2 T where 5 % of
// the packets are lost (TestSteady).
func (m *raftGroup) nearEnd() time.Duration { return min(m.detect()/25, 20*time.Millisecond) }

// Lease returns the lease of this member as of now.
func (n *Node) Lease() cluster.Lease {
	term, until := n.protocol.Current()
	left := max(0, until.Sub(n.now()))
	ending := left > 0 && left <= n.nearEnd()
	return cluster.Lease{Held: left > 0, Term: term, Left: left, Ending: ending, Chosen: n.Mover.chosen(), Superseded: n.protocol.Superseded()}
}

// Changed returns a channel that holds a token after the lease began, was about to end, ended or
// moved to another term, and after the replicated state or the leader may have changed. The channel
// is for one reader.
func (n *Node) Changed() <-chan struct{} { return n.watched }

// watchLease turns the end of the lease, and the moment before, into events. It records this member
// as the holder of each term in which this member gets the lease.
func (n *Node) watchLease(ctx context.Context) {
	var was cluster.Lease
	var recorded uint64
	for changed := true; ; {
		applied := n.applied.wait()
		if changed {
			signal(n.watched)
			n.Holders.sinceChange() // notes when the change came
			n.Holders.logChange()
			signal(n.PKI.due)
			signal(n.downtimeTracker.due)
		}
		lease := n.Lease()
		if lease.Held != was.Held || lease.Ending != was.Ending || lease.Term != was.Term || lease.Superseded != was.Superseded {
			signal(n.watched)
		}
		if was.Ending && !lease.Ending && lease.Held && lease.Term == was.Term {
			event.LateRenewal.Debug(n.log, zap.Uint64("term", lease.Term))
		}
		if was = lease; lease.Held && recorded != lease.Term {
			recorded = lease.Term
			term := lease.Term
			n.background.Go(func() {
				if err := n.Holders.record(ctx, term); err != nil && !errors.Is(err, cluster.ErrNoLeader) {
					n.log.Warn("the change of holder is not in the history", zap.Uint64("term", term), zap.Error(err))
				}
				_ = n.membership.inheritFreeze(ctx) // before anybody preempts; keepFollowing retries
			})
		}
		wait := lease.Left - n.nearEnd()
		switch {
		case !lease.Held:
			wait = time.Hour
		case lease.Ending:
			wait = lease.Left + time.Millisecond
		}
		timer := time.NewTimer(wait)
		changed = false
		select {
		case <-timer.C:
		case <-n.protocol.Changed():
			n.changed.send()
		case <-applied:
			changed = true
		case <-ctx.Done():
			timer.Stop()
			return
		}
		timer.Stop()
	}
}

// keepConnected keeps a connection to each other member open until ctx ends. After the loss of a leader
// the votes then wait for no handshakes, which take much processor time where there are many groups. Each
// group makes its own at another time.
func (n *Node) keepConnected(ctx context.Context) {
	another := func() time.Duration { return 5*time.Second + time.Duration(rand.Int63n(int64(10*time.Second))) } //nolint:gosec // no secret
	for pause(ctx, another()) {
		for _, s := range n.view.Configuration().Servers {
			if s.ID != n.self && !lease.IsStored(s.ID) {
				n.calls.Warm(s.Address)
				n.host.beat.Warm(s.ID, s.Address) //nolint:contextcheck // the connection belongs to the beat
			}
		}
	}
}

// signal puts a token into a channel that has room for a single token. It never blocks.
func signal(tokens chan struct{}) {
	select {
	case tokens <- struct{}{}:
	default:
	}
}
