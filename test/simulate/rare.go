package simulate

import (
	"context"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
)

// stageRareCases causes the cases that random faults produce too seldom for their invariants to be sure of a verdict.
func (w *world) stageRareCases(c *random) {
	if c.in(3) && invStuckAddress.applies(w.profile) {
		w.transferStuckAddress()
	}
	if c.in(2) && invReleaseAlone.applies(w.profile) && w.hosts[0].settings.Fences() {
		w.excludeAll()
	}
	if c.in(2) && invDeadServiceSeen.applies(w.profile) {
		w.killFrozenService()
	}
}

// transferStuckAddress asks for a switchover while the holder's kernel refuses to remove the address.
func (w *world) transferStuckAddress() {
	d := w.serving(true)
	if d == nil || w.failed() {
		return
	}
	refuse := func(on bool, lasts time.Duration) {
		w.mu.Lock()
		defer w.mu.Unlock()
		d.host.kernel.faults.unbind, d.host.disturbed = on, time.Now().Add(lasts)
	}
	refuse(true, w.commandTimeout())
	ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
	defer cancel()
	_, err := d.node.Mover.Move(ctx, switchover.Move{Reason: "asked for by an operator", Cause: cluster.ByOperator})
	w.timeline.add(d.host.name, "operator: transfer, while unbind is refused: %s", orDone(err))
	refuse(false, 0)
	w.settled()
}

// excludeAll makes the exclusive check fail on all hosts, until the leader must have recorded its release.
func (w *world) excludeAll() {
	if w.failed() {
		return
	}
	check := w.hosts[0].exclusiveCheck()
	lasts := time.Duration(check.Fall+1)*check.Interval + releaseTime + 2*w.tolerance() + time.Second
	w.timeline.add("run", "no host is the primary for %s", lasts)
	for _, h := range w.hosts {
		h.replica.Store(true)
	}
	time.Sleep(lasts)
	for _, h := range w.hosts {
		h.replica.Store(false)
	}
	w.settled()
}

// killFrozenService makes the service hang while a freeze keeps its holder in place, until that must have reported it.
func (w *world) killFrozenService() {
	d := w.serving(true)
	if d == nil || w.failed() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
	defer cancel()
	w.timeline.add(d.host.name, "operator: freeze: %s; then its service dies", orDone(d.node.Orders.Freeze(ctx)))
	d.host.killService()
	time.Sleep(w.deadServiceBound() + w.detect)
	w.settled()
}
