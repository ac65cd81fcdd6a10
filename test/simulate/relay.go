package simulate

import (
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/daemon"
)

// relay is what the kernel of a host knows of the relay. It does what the BPF programs of package vip
// do, also while the daemon is dead. Each new gate has a new relay. world.mu guards all fields.
type relay struct {
	members  []netip.Addr
	answered map[netip.Addr]lease.Instant // when a member answered a greeting last
	keys     [2]uint32                    // the present key, and the key before
	holder   netip.Addr
	term     uint64        // in which the holder holds
	until    lease.Instant // the holder is known before this instant
	proven   lease.Instant // the way to the holder and back works before this instant

	// For the invariants:
	greeted     time.Time // when this host last greeted the members
	since       time.Time // when another member became the holder
	latest      uint64    // of the terms of all greetings that still count
	latestUntil lease.Instant
}

// The rules of the relay, by name. A profile can leave one out, see [Profile].
const (
	relayGate     = "a relayed packet passes the gate"
	relayOnce     = "a packet is relayed once"
	relayDeadline = "what a host knows of the holder ends"
	relayTerm     = "an older holder never replaces a newer one"
	relayMembers  = "the tunnel takes only what members send"
	relayKey      = "the tunnel takes only what has the key"
	relayBothWays = "a way counts once it has worked in both directions"
	relayGreets   = "the holder greets"
)

// The kinds of datagrams in the tunnel.
type kind int

const (
	greets      kind = iota // the sender holds
	greetsHeard             // the sender holds, and hears the answers of the receiver
	answers
	carries // a packet of a client
)

// datagram is what the kernel of one host sends to that of another through the tunnel.
type datagram struct {
	kind   kind
	from   netip.Addr
	key    uint32
	term   uint64 // of a greeting
	forged bool   // a non-member has sent the datagram
	packet packet // if kind is carries
}

// packet is a packet of a client for the address.
type packet struct {
	entry   *host // where the packet came in
	relayed bool  // the packet has come through a tunnel
}

// tunnel is the relay as a process of the daemon sees it.
type tunnel struct {
	calls
	relay *relay
}

var _ daemon.Relay = tunnel{}

// Relay returns the relay; nil if none is configured.
func (c calls) Relay() daemon.Relay {
	c.host.world.mu.Lock()
	defer c.host.world.mu.Unlock()
	if c.host.kernel.relay == nil {
		return nil
	}
	return tunnel{c, c.host.kernel.relay}
}

// SetMembers says who the other members are, and the key.
func (t tunnel) SetMembers(members []netip.Addr, key uint32) error {
	return t.do(func(*kernel, lease.Instant) error {
		r := t.relay
		if r.members = slices.Clone(members); r.keys[0] != key {
			r.keys = [2]uint32{key, r.keys[0]}
		}
		return nil
	})
}

// Greet tells the other members that this host holds.
func (t tunnel) Greet(term uint64) error {
	return t.do(func(_ *kernel, now lease.Instant) error {
		if t.host.world.profile.without(relayGreets) {
			return nil
		}
		t.relay.greeted = time.Now()
		for _, m := range t.relay.members {
			how := greets
			if at, ok := t.relay.answered[m]; ok && now.Sub(at) < t.host.world.detect {
				how = greetsHeard
			}
			t.host.sends(m, datagram{kind: how, term: term})
		}
		return nil
	})
}

// Holder returns the member to which the kernel passes packets.
func (t tunnel) Holder() (member netip.Addr, known bool) {
	_ = t.do(func(_ *kernel, now lease.Instant) error {
		member, known = t.relay.holder, now < t.relay.proven
		return nil
	})
	return member, known
}

// Broken returns nil: the simulated relay always works.
func (tunnel) Broken() error { return nil }

func (h *host) ip() netip.Addr { return h.settings.Node.Address.Addr() }

// at returns the host with an address; nil if there is none.
func (w *world) at(ip netip.Addr) *host {
	for _, h := range w.hosts {
		if h.ip() == ip {
			return h
		}
	}
	return nil
}

// sends sends a datagram to a member. The caller holds world.mu.
func (h *host) sends(to netip.Addr, d datagram) {
	w, receiver := h.world, h.world.at(to)
	if receiver == nil {
		return
	}
	d.from, d.key = h.ip(), h.kernel.relay.keys[0]
	if takes, arrives := w.network.datagram(h.address, receiver.address); arrives {
		w.slowest = max(w.slowest, takes)
		time.AfterFunc(takes, func() {
			w.mu.Lock()
			defer w.mu.Unlock()
			receiver.receives(d)
		})
	}
}

// receives handles a datagram from the tunnel, as the program from_tunnel does. The caller holds
// world.mu.
func (h *host) receives(d datagram) {
	r, w := h.kernel.relay, h.world
	if r == nil {
		return
	}
	refused := !slices.Contains(r.members, d.from) && !w.profile.without(relayMembers) ||
		!slices.Contains(r.keys[:], d.key) && !w.profile.without(relayKey)
	if d.forged {
		w.judgeLocked(invRelayMembers, refused).orFail("%s takes what an outsider sends into the tunnel", h.name)
	}
	if refused || d.forged {
		return
	}
	h.heard[d.from] = time.Now()
	switch d.kind {
	case greets, greetsHeard:
		h.greeted(d)
	case answers:
		r.answered[d.from] = h.clock.now()
	case carries:
		h.enters(d.packet)
	}
}

// greeted records who holds, and answers. The caller holds world.mu.
func (h *host) greeted(d datagram) {
	r, now := h.kernel.relay, h.clock.now()
	until := now.Add(h.world.detect)
	if d.term >= r.latest || now >= r.latestUntil {
		r.latest, r.latestUntil = d.term, until
	}
	if d.term < r.term && now < r.until && !h.world.profile.without(relayTerm) {
		return
	}
	if r.holder != d.from {
		r.since = time.Now()
	}
	r.holder, r.term, r.until = d.from, d.term, until
	if d.kind == greetsHeard || h.world.profile.without(relayBothWays) {
		r.proven = until
	}
	h.sends(d.from, datagram{kind: answers})
}

// enters handles a client's packet for the address, as the gate does. The caller holds world.mu.
func (h *host) enters(p packet) {
	k, w, now := &h.kernel, h.world, h.clock.now()
	switch r := k.relay; {
	case r == nil, !k.armed:
	case k.isOpen(now), p.relayed && w.profile.without(relayGate):
		h.takes(p)
	case p.relayed && !w.profile.without(relayOnce):
		w.upheld(invRelayedOnce)
	case now < r.until, w.profile.without(relayDeadline):
		h.passesOn(p)
		h.sends(r.holder, datagram{kind: carries, packet: packet{p.entry, true}})
	}
}

// takes checks that the host may take a packet for the address. The caller holds world.mu.
func (h *host) takes(p packet) {
	w := h.world
	if !h.kernel.isOpen(h.clock.now()) {
		w.judgeLocked(invRelayedOnce, false).orFail("%s takes a packet for the address, and its gate is closed", h.name)
	}
	p.entry.reached = time.Now()
	if p.relayed {
		w.totals.Relayed++
	}
}

// passesOn checks that the host may pass a packet on to the holder that it knows. The caller holds
// world.mu.
func (h *host) passesOn(p packet) {
	w, r, now := h.world, h.kernel.relay, h.clock.now()
	to := w.at(r.holder)
	if p.relayed {
		w.judgeLocked(invRelayedOnce, false).orFail("%s passes on a packet that has come through a tunnel", h.name)
	}
	if now < r.latestUntil {
		w.judgeLocked(invRelayNewestTerm, r.term >= r.latest).orFail("%s passes packets on to the holder of term %d, and has heard of term %d",
			h.name, r.term, r.latest)
	}
	if to == nil {
		return // no host has greeted yet
	}
	counts := w.detect * 11 / 10 // the clocks drift
	// A holder greets until its lease ends, also if its gate was armed again, and so closed, before.
	closed := min(to.kernel.closedFor(to.clock.now()), to.clock.now().Sub(to.kernel.leased))
	if closed > 0 {
		w.judgeLocked(invRelayForgets, closed <= counts+w.slowest).unless(exStalled, time.Since(to.disturbed) <= counts+w.slowest).
			orFail("%s passes packets on to %s, whose gate has been closed for %s", h.name, to.name, closed)
	}
	if silent, limit := time.Since(to.heard[h.ip()]), 2*counts+w.slowest; silent > limit && time.Since(r.since) > limit {
		w.judgeLocked(invRelayBothWays, now >= r.proven).orFail("%s counts as an entrance, and %s has heard nothing from there for %s", h.name, to.name, silent)
	}
}

// sharesKey reports whether all hosts that relay have the key of h.
func (h *host) sharesKey() bool {
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	own := h.kernel.relay
	return own == nil || !slices.ContainsFunc(h.world.hosts, func(o *host) bool {
		r := o.kernel.relay
		return o.kernel.armed && r != nil && r.keys[0] != own.keys[0]
	})
}

// connects checks that what comes in at any host gets to the holder d, as long as d holds.
func (w *world) connects(d *vipd) {
	// A host that was cut off while the CA was replaced gets the new key with the next entries of the log.
	// The longer raft's calls have failed, the later raft makes the next.
	for end := time.Now().Add(time.Minute); !d.host.sharesKey() && time.Now().Before(end); {
		time.Sleep(w.detect / 10)
	}
	w.mu.Lock()
	began, bound, relays := time.Now(), 2*w.detect+4*w.slowest, make(map[*host]*relay)
	for _, h := range w.hosts {
		if h.kernel.armed {
			relays[h] = h.kernel.relay
		}
	}
	w.mu.Unlock()
	time.Sleep(bound)
	if w.profile.Relay && rejoinAll(w) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if k := &d.host.kernel; !k.isOpen(d.host.clock.now()) || k.opened.After(began) {
		return
	}
	for _, h := range w.hosts {
		if r := relays[h]; r != nil && r == h.kernel.relay && h.kernel.armed {
			w.judgeLocked(invRelayConnects, !h.reached.Before(began)).orFail("nothing that has come in at %s for %s has got to %s, which holds",
				h.name, bound, d.host.name)
		}
	}
}

// without reports whether a rule of the relay is left out.
func (p Profile) without(rule string) bool { return p.Without == rule }

// inject sends greetings and packets into the tunnels of all hosts, like non-members that have an address
// of their own and the key, or that forge the address of a member and do not know the key.
func (n *nemesis) inject() {
	n.timeline.add("nemesis", "outsiders send into the tunnels")
	n.mu.Lock()
	defer n.mu.Unlock()
	for i, h := range n.hosts {
		if h.kernel.relay == nil {
			continue
		}
		key, member := h.kernel.relay.keys[0], n.hosts[(i+1)%len(n.hosts)].ip()
		for _, k := range []kind{greetsHeard, answers, carries} {
			d := datagram{kind: k, term: 1 << 40, forged: true, packet: packet{entry: h}}
			d.from, d.key = netip.MustParseAddr("192.0.2.66"), key
			h.receives(d)
			d.from, d.key = member, key+2
			h.receives(d)
		}
	}
}
