package simulate

import "time"

// noCarrier is the obstacle of a host without carrier.
type noCarrier struct{}

func (noCarrier) Error() string { return "eth0 has no carrier" }

// OfInterfaces marks the error as the real kernel's are.
func (noCarrier) OfInterfaces() {}

// briefCarrierLoss takes the carrier of one host for less than half of detect.
func (n *nemesis) briefCarrierLoss() {
	n.loseCarrier(n.rng.between(n.times(0.01), n.times(0.49)), n.host())
}

// loseCarrier cuts the hosts off for d. Unlike in a partition, their kernels report that.
func (n *nemesis) loseCarrier(d time.Duration, hosts ...*host) {
	n.timeline.add("nemesis", "no carrier on %s for %s", names(hosts), d)
	var pairs [][2]*host
	for _, h := range hosts {
		for _, o := range n.others(h) {
			pairs = append(pairs, [2]*host{h, o}, [2]*host{o, h})
		}
		h.setCarrier(false)
	}
	n.cutFor(d, pairs)
	healed := n.healed
	n.running.Go(func() {
		select {
		case <-time.After(d):
		case <-healed:
		}
		for _, h := range hosts {
			h.setCarrier(true)
		}
	})
}

func (h *host) setCarrier(on bool) {
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	h.kernel.noCarrier = !on
	h.kernel.changed()
}
