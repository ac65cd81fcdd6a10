package group

import (
	"context"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// This file keeps the bookkeeping of many groups from delaying their heartbeats. Each lost lease causes calls for the
// history, the downtime and the members' records, and each call needs a handshake. Go's scheduler has no priorities, so
// on a busy host that work would cost further leases, and so cause more of itself. Therefore one group at a time does
// such work, and the host then rests for as long as it has taken. Nobody gives up waiting, least of all when the host
// is slow.

const (
	// turnTime is how long a group that waits for a silent member or a hung disk keeps the others waiting.
	turnTime = 250 * time.Millisecond
	// maxRest limits the rest after a turn, most of which may have been a wait.
	maxRest = turnTime / 5
)

// queue gives one turn at a time. It holds a token while the turn is taken.
type queue chan struct{}

func newQueue() queue { return make(queue, 1) }

// await blocks until the caller has the turn and prepare has returned, or ctx is done. Call end after the work.
func (q queue) await(ctx context.Context, prepare func()) (end func()) {
	select {
	case q <- struct{}{}:
	case <-ctx.Done():
		return func() {}
	}
	prepare()
	// The turn's time starts after prepare, so that the wait for other groups' elections does not use it up.
	began := time.Now()
	next := time.AfterFunc(turnTime, func() { <-q })
	return func() {
		if next.Stop() {
			next.Reset(min(time.Since(began), maxRest))
		}
	}
}

// AwaitTurn blocks until this group may do work that no VIP waits for, or ctx is done. The other groups first get the
// time to elect their leaders and to bind their VIPs. Call end after the work.
func (g *Group) AwaitTurn(ctx context.Context) (end func()) {
	if g.Host.Groups.Len() == 0 { // there is nobody to take turns with
		return func() {}
	}
	return g.Host.turns.await(ctx, func() {
		for g.othersFailOver() {
			if !wait.Sleep(ctx, min(g.Detect()/5, 100*time.Millisecond)) {
				return
			}
		}
	})
}

// AwaitReportTurn is [Group.AwaitTurn] for the report of this host's health. The choice of a successor depends on the
// report, so the report waits only for the reports of other groups.
func (g *Group) AwaitReportTurn(ctx context.Context) (end func()) {
	if !g.Host.Crowd.IsLarge() {
		return func() {}
	}
	return g.Host.reports.await(ctx, func() {})
}

// AfterElections calls commit in a turn of this group, see [Group.AwaitTurn].
func (g *Group) AfterElections(ctx context.Context, commit func()) {
	defer g.AwaitTurn(ctx)()
	commit()
}
