package simulate

import (
	"context"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/switchover"
)

// survivesCutLink reports whether a start in a named group needs the cluster's leader, and each host keeps a majority
// without one link.
func survivesCutLink(p Profile) bool {
	return p.Groups && p.Fenced && !p.Operated && (p.Nodes > 2 || p.Stored)
}

// checkCutLink cuts the link between the leader of a healthy cluster and another host, before or just after the named
// group moves there. All groups must be served while it stays cut.
func (n *nemesis) checkCutLink(c *random) {
	d := n.serving(false)
	if d == nil || n.failed() || !n.awaitAllServed() {
		return
	}
	n.rng = c
	leader, others := d.host, n.others(d.host)
	far := others[0]
	if len(others) > 1 && c.in(2) {
		n.group.moveTo(others[1])
		n.cutLink(leader, far)
		time.Sleep(c.upTo(n.times(4)))
		n.group.moveTo(far)
	} else {
		n.group.moveTo(leader)
		n.moveAndCut(leader, far)
	}
	for range c.below(3) {
		n.awaitAllServed()
		n.group.moveTo(pick(c, n.hosts))
	}
	time.Sleep(2 * n.detect)
	n.judge(invCutLinkServes, n.awaitAllServed()).
		orFail("only the link between %s and %s is cut, and a group is not served", leader.name, far.name)
	n.network.heal()
	n.repairFenced()
	n.checkRecovery()
	n.checkGroupRecovery()
}

func (n *nemesis) cutLink(a, b *host) {
	n.timeline.add("nemesis", "cuts the link between %s and %s", a.name, b.name)
	n.cut(a, b, true)
	n.cut(b, a, true)
}

// moveAndCut moves the named group to far, and cuts that off from leader as soon as it has the lease.
func (n *nemesis) moveAndCut(leader, far *host) {
	moved := make(chan struct{})
	n.running.Go(func() { n.group.moveTo(far); close(moved) })
	for waits := true; waits; {
		select {
		case <-moved:
			waits = false
		case <-time.After(n.detect / 1000):
			d := n.group.serving(false)
			waits = d == nil || d.host != far.group
		}
	}
	n.cutLink(leader, far)
	<-moved
}

// moveTo asks the holder for a switchover to h, which it may refuse.
func (w *world) moveTo(h *host) {
	d := w.serving(false)
	if d == nil || d.host.name == h.name {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
	defer cancel()
	move := switchover.Move{Target: h.name, Reason: "asked for by an operator", Cause: cluster.ByOperator}
	_, err := d.node.Mover.Move(ctx, move)
	w.timeline.add(d.host.name, "operator: transfer to %s: %s", h.name, orDone(err))
	time.Sleep(2 * w.detect)
}
