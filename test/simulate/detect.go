package simulate

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/control"
)

// Timing returns a profile in which an operator changes detect, also over a slow network,
// and recovers the cluster from a lost majority.
func Timing(seed uint64) Profile {
	p := withDetectChanges(narrow(Profile{Groups: seed%2 == 1, Fenced: newRandom(seed, 21).in(2), Weight: map[string]int{
		"partition": 4, "one-way cut": 2, "process killed": 2, "power lost": 1, "transfer": 4,
	}}))
	maps.Copy(p.Weight, map[string]int{"detect too short": 1, "recover": 1})
	p.Rounds = 2
	return p
}

// withDetectChanges adds changes of detect to a profile. They need all hosts for a while, so its faults become rarer.
func withDetectChanges(p Profile) Profile {
	p.Weight["change detect"], p.Every, p.Faults = 8, 3, 150
	return p
}

// shortDetect is the value to which operators lower detect. The world's detect is the longest value, so its time limits
// hold throughout.
func (w *world) shortDetect() time.Duration { return w.detect / 8 }

// changeDetect runs `vipd detect`.
func changeDetect(n *nemesis) {
	if d := n.anyAlive(); d != nil {
		n.beginDetectChange(d, []time.Duration{n.detect, n.shortDetect()}[n.rng.below(2)])
	}
}

func (n *nemesis) beginDetectChange(d *vipd, detect time.Duration) {
	n.command(d, fmt.Sprint("detect ", detect), func(ctx context.Context) error { return d.setDetect(ctx, detect) }, func(error) { n.checkDetect() })
}

func (d *vipd) setDetect(ctx context.Context, detect time.Duration) error {
	return d.operators.SetDetect(ctx, control.Detect{Detect: control.Millis(detect)})
}

// checkDetect checks that all members that know of no change in progress use the same detect. The caller holds w.mu.
func (w *world) checkDetect() {
	var first *vipd
	for _, d := range w.aliveLocked() {
		switch t := d.node.Timing(); {
		case t.Next != 0, t.Detect != d.node.Detect():
		case first == nil:
			first = d
		default:
			w.judgeLocked(invSameDetect, first.node.Detect() == t.Detect).
				orFail("%s uses detect %s and %s uses %s, and neither is changing it", first.host.name, first.node.Detect(), d.host.name, t.Detect)
		}
	}
}

// tryDetect runs `vipd detect` on any host, and waits for the result.
func (n *nemesis) tryDetect(detect time.Duration) error {
	d := n.anyAlive()
	if d == nil {
		return errDead
	}
	ctx, cancel := context.WithTimeout(context.Background(), n.commandTimeout())
	defer cancel()
	err := d.setDetect(ctx, detect)
	n.timeline.add(d.host.name, "operator: detect %s: %s", detect, orDone(err))
	return err
}

// restoreDetect returns to the world's detect. That must succeed once the earlier faults have ended.
func (n *nemesis) restoreDetect() bool {
	for end := time.Now().Add(3 * n.commandTimeout()); ; time.Sleep(n.detect) {
		if err := n.tryDetect(n.detect); err == nil || time.Now().After(end) {
			return !n.judge(invDetectRises, err == nil).orFail("detect cannot be raised to %s: %v", n.detect, err)
		}
	}
}

// detectTooShort lowers detect below the round-trip time, and raises it again. The network becomes slow before, during or
// after the first change.
func detectTooShort(n *nemesis) {
	slowed, after := make(chan struct{}), max(0, n.times(8*n.rng.unit()-2))
	n.running.Go(func() {
		defer close(slowed)
		time.Sleep(after)
		n.delayAll(n.detect / 12)
	})
	_ = n.tryDetect(n.shortDetect()) // it may be refused
	<-slowed
	time.Sleep(n.span())
	n.restoreDetect()
	n.delayAll(n.network.near.delay)
}

// missDetectChange lowers detect, and cuts a follower off before it learns of that. The follower returns with the long
// value, takes over, and is cut off again. Random faults hardly ever hit these few milliseconds, since a change begins only
// if all hosts answer.
func missDetectChange(n *nemesis) {
	d := n.serving(false)
	if d == nil || n.tryDetect(n.detect) != nil {
		return
	}
	late := n.others(d.host)[0]
	n.beginDetectChange(d, n.shortDetect())
	for end := time.Now().Add(n.detect); d.node.Timing().Next == 0; time.Sleep(50 * time.Microsecond) {
		if time.Now().After(end) {
			return
		}
	}
	away := n.rng.between(n.times(2), n.times(6))
	n.isolate(late, away)
	time.Sleep(away + n.rng.upTo(n.detect))

	ctx, cancel := context.WithTimeout(context.Background(), n.commandTimeout())
	defer cancel()
	_, err := d.node.Mover.Move(ctx, switchover.Move{Target: late.name, Reason: "asked for by an operator", Cause: cluster.ByOperator})
	n.timeline.add(d.host.name, "operator: transfer %s: %s", late.name, orDone(err))
	n.isolate(late, n.span())
}
