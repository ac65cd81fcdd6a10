package simulate

import "slices"

// A cut link blocks only the peer port, and ARP still passes. The faults in this file separate hosts completely.

// cabling is the state of the network below the links. network.mu guards it.
type cabling struct {
	unplugged   []string // hosts that reach nothing
	split       bool     // no host reaches another, but each reaches a gateway and the fence devices
	gatewayDown bool
	intercepts  bool   // the network answers for a host, wherever the request goes
	firewalled  string // the host that accepts no new connection
	deaf        string // the host whose firewall drops all IP; ARP passes
	dropsPings  bool   // the hosts drop each other's, and still serve their clients

	ports  map[string]portRule // what the hosts' firewalls do to the service's port, by address
	idle   bool                // no client connects
	server server
}

func (c *cabling) separates(a, b string) bool {
	return a != b && (c.split || slices.Contains(c.unplugged, a) || slices.Contains(c.unplugged, b))
}

// severs reports whether no IP packet passes between two hosts.
func (c *cabling) severs(a, b string) bool {
	return c.separates(a, b) || (a != b && (a == c.deaf || b == c.deaf))
}

// recable changes the cabling, and with it the links.
func (w *world) recable(change func(*cabling)) {
	n := w.network
	n.mu.Lock()
	change(&n.cabling)
	n.mu.Unlock()
	for _, a := range w.hosts {
		for _, b := range w.hosts {
			n.change(a.address, b.address, func(l *link) { l.severed = n.cabling.severs(a.address, b.address) })
		}
	}
	if w.pairing != nil && w.hosts[0].isApartFrom(w.hosts[1]) {
		w.pairing.noteSplit()
	}
}

// isApartFrom reports whether not even ARP passes between two hosts.
func (h *host) isApartFrom(o *host) bool {
	n := h.world.network
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cabling.separates(h.address, o.address)
}

func (h *host) isUnplugged() bool {
	n := h.world.network
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Contains(n.cabling.unplugged, h.address)
}

func (h *host) dropsIP() bool {
	n := h.world.network
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cabling.deaf == h.address
}

func (n *network) passesPings() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cabling.deaf == "" && !n.cabling.dropsPings
}

func (n *network) intercepts() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cabling.intercepts
}

func (h *host) reachesGateway() bool {
	n := h.world.network
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.cabling.gatewayDown && !slices.Contains(n.cabling.unplugged, h.address)
}

// closeFirewall drops new connections to a host. Its own still work.
func (w *world) closeFirewall(h *host) {
	w.timeline.add(h.name, "its firewall closes the peer port")
	w.recable(func(c *cabling) { c.firewalled = h.address })
}

// unplug cuts a host off. Unless the fault is behind its switch, the kernel reports that.
func (w *world) unplug(h *host, keepsCarrier bool) {
	w.timeline.add(h.name, "its cable is pulled; it keeps its carrier: %t", keepsCarrier)
	w.recable(func(c *cabling) { c.unplugged = append(c.unplugged, h.address) })
	for _, part := range h.parts() {
		part.setCarrier(keepsCarrier)
	}
}

func (w *world) plugIn(h *host) {
	w.timeline.add(h.name, "its cable is back")
	w.recable(func(c *cabling) {
		c.unplugged = slices.DeleteFunc(c.unplugged, func(a string) bool { return a == h.address })
	})
	for _, part := range h.parts() {
		part.setCarrier(true)
	}
}

func (w *world) setSplit(split bool) {
	w.timeline.add("nemesis", "the network is split: %t", split)
	w.recable(func(c *cabling) { c.split = split })
}

// repairCables ends all faults of this file.
func (w *world) repairCables() {
	for _, h := range w.hosts {
		if h.isUnplugged() {
			w.plugIn(h)
		}
	}
	w.recable(func(c *cabling) { *c = cabling{} })
}

func pullCable(n *nemesis) {
	h := n.host()
	n.unplug(h, n.rng.in(2))
	n.later(n.span(), func() { n.plugIn(h) })
}

func splitNetwork(n *nemesis) {
	n.setSplit(true)
	n.later(n.commandSpan(), func() { n.setSplit(false) })
}

func silenceGateway(n *nemesis) {
	d := n.span()
	n.timeline.add("nemesis", "the gateway is silent for %s", d)
	n.recable(func(c *cabling) { c.gatewayDown = true })
	n.later(d, func() { n.recable(func(c *cabling) { c.gatewayDown = false }) })
}

func closeOneFirewall(n *nemesis) {
	n.closeFirewall(n.host())
	n.later(n.commandSpan(), func() { n.recable(func(c *cabling) { c.firewalled = "" }) })
}
