package simulate

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
)

// These faults aim at moments that random faults reach too seldom for the mutants of [Narrow].

// stageComeback lets a holder renew its lease in the middle of a rival's election, where only promises keep the gates
// apart.
//
// The rival is cut off from the holder, and campaigns. The third host misses the holder for just long enough to grant a
// pre-vote. Its last acknowledgements are slow, so the holder still leads when its heartbeats pass again.
func stageComeback(n *nemesis) {
	d := n.serving(false)
	if d == nil {
		return
	}
	holder := d.host
	others := n.others(holder)
	rival := others[0]
	voter := others[1]
	some := func(least, most float64) time.Duration { return n.rng.between(n.times(least), n.times(most)) }
	setDelay := func(from, to *host, delay time.Duration) {
		n.network.change(from.address, to.address, func(l *link) { l.delay = delay })
	}
	defer n.network.heal()
	n.timeline.add("nemesis", "%s campaigns, while %s loses and regains %s", rival.name, holder.name, voter.name)

	n.cut(holder, rival, true)
	setDelay(voter, holder, some(0.3, 0.55))
	setDelay(voter, rival, some(0.1, 0.3))
	setDelay(rival, holder, some(0.05, 0.2))
	time.Sleep(some(2, 3))

	n.cut(holder, voter, true)
	time.Sleep(some(0.9, 1.3))

	setDelay(voter, holder, n.network.near.delay)
	setDelay(voter, rival, n.network.near.delay)
	n.cut(holder, voter, false)
	time.Sleep(some(0.05, 0.5))

	n.cut(holder, rival, false)
	time.Sleep(n.detect)
}

// stageSecondCut keeps a write to a slow store in flight while the holder stops relying on the witness. Then it cuts the
// holder off from its peer and the store, before the promise of that write would have ended.
func stageSecondCut(n *nemesis) {
	d := n.serving(false)
	if d == nil {
		return
	}
	holder := d.host
	links := [][2]*host{{holder, holder.peer()}, {holder.peer(), holder}}
	n.timeline.add("nemesis", "%s loses its peer twice, and then the store too", holder.name)

	n.cutFor(n.detect/2, links)
	busy := n.rng.between(n.times(6), n.times(8))
	injectStoreFault(n, busy, func(on bool) {
		n.store.slow = 0
		if on {
			n.store.slow = n.detect / 3
		}
	})
	ctx, cancel := context.WithTimeout(context.Background(), busy)
	defer cancel()
	for ctx.Err() == nil {
		_, _ = d.node.CommittedStatus(ctx) // only for its write
		time.Sleep(n.detect / 4)
	}

	gone := n.times(4)
	n.cutFor(gone, links)
	injectStoreFault(n, gone, func(on bool) { n.store.cutOffHosts[holder] = on })
	time.Sleep(gone)
}

// stageLateTakeOverCall cuts a link while a switchover's TimeoutNow is on it, and repairs it when another host holds.
func stageLateTakeOverCall(n *nemesis) {
	d := n.serving(false)
	if d == nil {
		return
	}
	holder := d.host
	others := n.others(holder)
	successor := others[0]
	third := others[1]
	delay := n.detect / 20
	defer n.network.heal()

	n.network.change(holder.address, successor.address, func(l *link) { l.delay = delay })
	n.command(d, "transfer "+successor.name, func(ctx context.Context) error {
		_, err := d.node.Mover.Move(ctx, switchover.Move{Target: successor.name, Cause: cluster.ByOperator})
		return err
	}, func(error) {})
	deadline := time.Now().Add(n.times(2))
	for slices.Contains(n.open(), holder) && time.Now().Before(deadline) {
		time.Sleep(delay / 4)
	}
	time.Sleep(n.rng.upTo(2 * delay)) // the successor may get the last entries first

	n.timeline.add("nemesis", "the calls of %s reach %s late", holder.name, successor.name)
	n.cut(holder, successor, true)
	time.Sleep(n.times(5))

	n.network.change(successor.address, third.address, func(l *link) { l.delay = n.detect / 4 })
	n.cut(holder, successor, false)
	time.Sleep(n.times(2))
}

// stageLoneFounder reboots the first host behind a dead switch port. In a mere partition, the duplicate check would keep
// it from opening its gate beside another holder.
func stageLoneFounder(n *nemesis) {
	founder := n.hosts[0]
	n.unplug(founder, true)
	founder.retire()
	time.Sleep(n.detect)
	founder.reinstate()
	time.Sleep(n.times(6))
	n.plugIn(founder)
}
