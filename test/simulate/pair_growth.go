package simulate

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/control"
)

// growPair ends a run: the pair gets a third host or a witness in a store, and then goes through a round without any of
// a pair's exemptions. In half of the runs, the change itself happens during a round.
func (n *nemesis) growPair(c *random) {
	if !n.awaitCalm() {
		return
	}
	grow := n.addStoredWitness
	if c.in(2) {
		grow = n.addThirdHost()
	}
	n.kinds = slices.DeleteFunc(n.kinds, func(kind string) bool { return slices.Contains(onlyForPairs, kind) })
	if c.in(2) {
		n.pairing.want("")
		n.running.Go(func() { time.Sleep(c.upTo(n.times(n.profile.Faults))); grow() })
		n.round()
	} else {
		n.growCalmly(grow)
	}
	if n.failed() {
		return
	}
	n.recoverPair()
	n.checkGrown()
	n.pairing.settle()
	if n.round(); !n.failed() {
		n.recoverPair()
	}
}

func (n *nemesis) growCalmly(grow func()) {
	n.pairing.want("")
	longestOutage := n.watchOutages()
	grow()
	n.mustJoinAll("with a third vote")
	time.Sleep(4 * n.detect)
	outage := longestOutage()
	n.judge(invPairGrows, outage <= n.detect/10).
		orFail("a group had no open gate for %s while the pair got a third vote", outage)
	n.checkGrown()
}

// checkGrown checks that each group comes to have three real votes.
func (w *world) checkGrown() {
	for _, g := range append([]*world{w}, w.groups...) {
		grown := w.waitUntil(func() bool {
			d := g.serving(false)
			return d != nil && d.pairMode() == "" && d.node.Status().Needed == 2 && len(d.node.Status().Members) == 3
		})
		g.judge(invPairGrows, grown || w.failed()).
			orFail("the pair has not got a third vote in place of its casting vote")
	}
}

// onlyForPairs are the faults that assume two hosts, and no other vote.
var onlyForPairs = []string{"peer confirmed", "mode changed", "restored", "rolled back", "replace host", "leave"}

func (w *world) addStoredWitness() {
	w.pairing.stored.Store(true)
	if d := w.holderOrAny(); d != nil {
		ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
		defer cancel()
		err := d.operators.AddWitness(ctx, control.WitnessPlace{URL: storeURL})
		w.timeline.add(d.host.name, "operator: add a witness: %s", orDone(err))
	}
}

// hasStore reports whether the cluster shall have a witness in a store.
func (w *world) hasStore() bool {
	return w.profile.Stored || w.pairing != nil && w.pairing.stored.Load()
}

// addThirdHost starts a machine like the first one, and returns how to join it.
func (w *world) addThirdHost() (join func()) {
	first, h := w.hosts[0], newHost(w, len(w.hosts))
	node := h.settings.Node
	h.settings = first.settings
	h.settings.Node = node
	for _, model := range first.groups {
		settings := model.settings
		settings.Node = node
		model.world.admit(h.addPart(model.world, settings))
	}
	w.admit(h)
	h.boot()
	for _, old := range w.hosts[:2] {
		old.editFencing(func(*bmc) {}) // the files get its fence device
	}
	return func() {
		if d := w.holderOrAny(); d != nil && d.host != h {
			_ = w.join(h, d) // the timeline has the error
		}
	}
}

func (w *world) admit(h *host) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hosts = append(slices.Clip(w.hosts), h)
}

// watchOutages returns a function that ends the watch, and tells the longest time for which a group had no open gate.
func (w *world) watchOutages() (longest func() time.Duration) {
	done, result := make(chan struct{}), make(chan time.Duration)
	w.running.Go(func() {
		var worst time.Duration
		for served := time.Now(); ; {
			select {
			case <-done:
				result <- worst
				return
			case <-time.After(w.detect / 50):
			}
			if !slices.ContainsFunc(append([]*world{w}, w.groups...), func(g *world) bool { return len(g.open()) == 0 }) {
				served = time.Now()
			}
			worst = max(worst, time.Since(served))
		}
	})
	return func() time.Duration {
		close(done)
		return <-result
	}
}
