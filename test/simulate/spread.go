package simulate

import (
	"maps"
	"slices"
	"time"
)

// spreadAll gives all hosts the same priority and the key spread, in each group.
func (w *world) spreadAll() {
	for _, h := range w.hosts {
		for _, part := range h.parts() {
			part.settings.Spread, part.settings.Node.Priority = true, 0
		}
	}
}

// holders returns the host that serves each group of a layout, if there is one.
func (w *world) holders(l layout) map[string]*host {
	holders := make(map[string]*host)
	for name, vips := range l {
		if i := slices.IndexFunc(w.hosts, func(h *host) bool { return h.in(name).serves(vips[0]) }); i >= 0 {
			holders[name] = w.hosts[i]
		}
	}
	return holders
}

// loads returns how many groups each of the hosts holds.
func loads(holders map[string]*host, hosts []*host) []int {
	counts := make([]int, len(hosts))
	for _, holder := range holders {
		if i := slices.Index(hosts, holder); i >= 0 {
			counts[i]++
		}
	}
	return counts
}

// settledHolders waits until no group has moved for a while and the holders have named their successors. It returns nil
// if the groups keep moving, as they may when a hold-down ends.
func (w *world) settledHolders() map[string]*host {
	for range 3 {
		before := w.holders(w.plan)
		if time.Sleep(2*w.detect + 2*hookTimeout); len(before) == len(w.plan) && maps.Equal(before, w.holders(w.plan)) {
			return before
		}
	}
	return nil
}

// loseWithSpread takes a host of a healthy cluster down, and checks that none of its groups would have been better placed
// on another host.
func (n *nemesis) loseWithSpread(lost *host, survivors []*host) {
	before := n.settledHolders()
	lost.retire()
	if n.awaitHolders(n.plan); before == nil || n.failed() {
		return
	}
	after := n.holders(n.plan)
	counts := loads(after, survivors)
	for name, holder := range after {
		if before[name] == lost {
			n.judge(invSpread, counts[slices.Index(survivors, holder)] <= slices.Min(counts)+1).
				orFail("%s has taken over %s, and the groups are now spread %v", holder.name, holder.in(name).label(), counts)
		}
	}
}
