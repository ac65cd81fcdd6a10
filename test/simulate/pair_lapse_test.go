package simulate

import (
	"testing"
	"time"
)

// interruption keeps a host from holding until end is called.
type interruption func(h *host) (end func())

var interruptions = map[string]interruption{
	"frozen": func(h *host) func() {
		d := h.session()
		h.world.mu.Lock()
		h.disturb(2 * h.world.detect)
		h.world.mu.Unlock()
		d.process.stop()
		return d.process.resume
	},
	"ineligible": func(h *host) func() {
		h.replica.Store(true)
		return func() { h.replica.Store(false) }
	},
}

func TestPairStartsOneLeasePerTakeover(t *testing.T) {
	for name, i := range interruptions {
		t.Run(name, func(t *testing.T) { staged(t, slowPair(false), invOneGate, i.afterTakeover) })
		t.Run(name+" with groups", func(t *testing.T) { staged(t, slowPair(true), invOneGate, i.afterTakeover) })
	}
}

// afterTakeover interrupts a host that has just taken over behind a blocked port, until its peer has the VIP back.
func (i interruption) afterTakeover(n *nemesis, first *host) {
	second := first.peer()
	n.cutLink(first, second)
	first.retire()
	n.waitUntil(second.isServing)
	first.reinstate()
	end := i(second)
	n.waitUntil(first.isServing)
	end()
	time.Sleep(3 * n.detect)
}
