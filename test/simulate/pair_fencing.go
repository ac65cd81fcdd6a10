package simulate

import (
	"context"
	"time"

	"github.com/vipd/vipd/election/pair"
)

// The procedures in this file judge whom a pair in the mode fence switches off.

// inModeFence returns a procedure that does nothing in the other modes.
func inModeFence(run func(*nemesis, *host)) func(*nemesis, *host) {
	return func(n *nemesis, holder *host) {
		if n.pairing.wanted() == pair.Fence {
			run(n, holder)
		}
	}
}

func (w *world) fencings() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.totals.Fencings
}

// fenceOnce lets the holder of all groups hang.
func (n *nemesis) fenceOnce(holder *host) {
	holder = n.gather(holder)
	if holder == nil {
		return
	}
	defer holder.attend()()
	before := n.fencings()
	holder.hangDaemon()
	n.checkTakeover(holder.peer(), n.takeoverTime(), "a hang")
	time.Sleep(2 * switchTime)
	n.judge(invOneFence, n.fencings() == before+1).orFail("one failover took %d fences", n.fencings()-before)
}

// restartSwitch cuts both hosts off. The holder's port returns a few seconds after the other.
func (n *nemesis) restartSwitch(holder *host) {
	check := n.checkNoneFenced()
	n.unplug(holder, true)
	n.unplug(holder.peer(), true)
	time.Sleep(2*n.detect + 15*time.Second)
	n.recable(func(c *cabling) { c.unplugged = c.unplugged[:1] })
	time.Sleep(6 * time.Second)
	n.repairCables()
	time.Sleep(n.takeoverTime())
	check()
}

// splitWithLateDevices lets each host of a split pair reach the other's device from some time on.
func (n *nemesis) splitWithLateDevices(*host) {
	n.splitUntilDevicesReturn(n.rng.upTo(n.takeoverTime()), n.rng.upTo(n.takeoverTime()))
}

func (n *nemesis) splitUntilDevicesReturn(after ...time.Duration) {
	for i, h := range n.hosts {
		h.scripts.device.cutOff.Store(true)
		h.scripts.device.takes.Store(int64(n.fenceHorizon() / 2))
		time.AfterFunc(after[i], func() { h.scripts.device.cutOff.Store(false) })
	}
	n.setSplit(true)
	n.checkFencedSplit()
}

// pauseHolder lets a holder resume just after its device has accepted a request, as after a VM's migration.
func (n *nemesis) pauseHolder(holder *host) {
	device := &holder.scripts.device
	device.takes.Store(int64(n.fenceHorizon() * 3 / 5))
	d := holder.session()
	holder.hangDaemon()
	for end := time.Now().Add(n.takeoverTime()); len(device.accepted.ofLiving()) == 0 && time.Now().Before(end); {
		time.Sleep(200 * time.Millisecond)
	}
	d.process.resume()
	time.Sleep(n.fenceHorizon())
}

// stopBehindBlockedPort asks for a stop of the service that the peer cannot hear of.
func (n *nemesis) stopBehindBlockedPort(holder *host) {
	check := n.checkNoneFenced()
	undisturbed := holder.watchService()
	n.cutLink(holder, holder.peer())
	time.Sleep(n.rng.upTo(2 * n.detect))
	ctx, cancel := context.WithTimeout(context.Background(), n.commandTimeout())
	defer cancel()
	err := holder.session().operators.StopService(ctx)
	n.timeline.add(holder.name, "operator: service stop: %s", orDone(err))
	time.Sleep(n.takeoverTime())
	n.judge(invHolderUndisturbed, err != nil && undisturbed()).orFail("a stop beside a silent peer has taken effect: %v", err)
	check()
}
