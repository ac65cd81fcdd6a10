package simulate

import (
	"slices"
	"time"
)

// The faults of the network.

func (n *nemesis) cut(from, to *host, cut bool) {
	n.network.change(from.address, to.address, func(l *link) { l.cut = cut })
}

// cutFor cuts links, and heals them after d.
func (n *nemesis) cutFor(d time.Duration, pairs [][2]*host) {
	for _, p := range pairs {
		n.cut(p[0], p[1], true)
	}
	n.later(d, func() {
		n.timeline.add("nemesis", "repairs %d links", len(pairs))
		for _, p := range pairs {
			n.cut(p[0], p[1], false)
		}
	})
}

// partition divides the hosts into two groups that do not hear each other.
func (n *nemesis) partition() {
	h := n.host()
	others := n.others(h)
	group := append([]*host{h}, others[:n.rng.below(len(n.hosts)/2)]...)
	var pairs [][2]*host
	for _, a := range group {
		for _, b := range n.hosts {
			if !slices.Contains(group, b) {
				pairs = append(pairs, [2]*host{a, b}, [2]*host{b, a})
			}
		}
	}
	d := n.span()
	n.timeline.add("nemesis", "parts %s from the others for %s", names(group), d)
	n.cutFor(d, pairs)
}

// isolate cuts a host off from all others.
func (n *nemesis) isolate(h *host, d time.Duration) {
	n.timeline.add("nemesis", "isolates %s for %s", h.name, d)
	for _, o := range n.others(h) {
		n.cutFor(d, [][2]*host{{h, o}, {o, h}})
	}
}

// isolateAll cuts all links for a while: no host has a quorum.
func (n *nemesis) isolateAll() { n.isolateAllFor(n.span()) }

func (n *nemesis) isolateAllFor(d time.Duration) {
	var pairs [][2]*host
	for _, a := range n.hosts {
		for _, b := range n.others(a) {
			pairs = append(pairs, [2]*host{a, b})
		}
	}
	n.timeline.add("nemesis", "parts all from each other for %s", d)
	n.cutFor(d, pairs)
}

func names(hosts []*host) (text string) {
	for i, h := range hosts {
		if i > 0 {
			text += ","
		}
		text += h.name
	}
	return text
}

// oneWay cuts one direction between a host and some or all others.
func (n *nemesis) oneWay() {
	h := n.host()
	others := n.others(h)
	others = others[:1+n.rng.below(len(others))]
	out := n.rng.in(2)
	var pairs [][2]*host
	for _, o := range others {
		if out {
			pairs = append(pairs, [2]*host{h, o})
		} else {
			pairs = append(pairs, [2]*host{o, h})
		}
	}
	d := n.span()
	n.timeline.add("nemesis", "one-way cut of %s and %s for %s, outwards: %v", h.name, names(others), d, out)
	n.cutFor(d, pairs)
}

// bridge leaves one host in contact with all, and divides the others into two groups.
func (n *nemesis) bridge() {
	h := n.hosts[n.rng.below(len(n.hosts))]
	others := n.others(h)
	left, right := others[:len(others)/2], others[len(others)/2:]
	var pairs [][2]*host
	for _, a := range left {
		for _, b := range right {
			pairs = append(pairs, [2]*host{a, b}, [2]*host{b, a})
		}
	}
	d := n.span()
	n.timeline.add("nemesis", "only %s joins %s and %s for %s", h.name, names(left), names(right), d)
	n.cutFor(d, pairs)
}

// silence cuts the holder off from all others for about as long as a promise lasts. Then about half
// of the holder's connections break, so that its next calls need new connections. The holder hears the
// second of the others only later, and so does not learn soon whom they have elected.
func (n *nemesis) silence() {
	h := n.host()
	if d := n.serving(false); d != nil {
		h = d.host
	}
	d := n.rng.between(n.times(0.6), n.times(1.1))
	n.timeline.add("nemesis", "silence around %s for %s", h.name, d)
	for i, o := range n.others(h) {
		n.cutFor(d+n.times(float64(i)), [][2]*host{{h, o}, {o, h}})
		n.later(d, func() { n.network.breakSome(h.address, o.address) })
	}
}

// flap cuts and heals a link again and again.
func (n *nemesis) flap() {
	a := n.host()
	b := n.others(a)[0]
	period := n.rng.between(n.times(0.05), n.times(2))
	count := 2 + n.rng.below(12)
	n.timeline.add("nemesis", "link between %s and %s flaps %d times, %s each", a.name, b.name, count, period)
	healed := n.healed
	n.running.Go(func() {
		for i := range 2 * count {
			n.cut(a, b, i%2 == 0)
			n.cut(b, a, i%2 == 0)
			select {
			case <-time.After(period):
			case <-healed:
				n.cut(a, b, false)
				n.cut(b, a, false)
				return
			}
		}
	})
}

// shift leaves the holder in contact with a bare majority, and replaces the members of this
// majority one by one.
func (n *nemesis) shift() {
	a := n.host()
	others := n.others(a)
	near, far := others[:len(others)/2], others[len(others)/2:]
	both := func(h *host, cut bool) {
		n.cut(a, h, cut)
		n.cut(h, a, cut)
	}
	n.timeline.add("nemesis", "only %s hear %s, then others one by one", names(near), a.name)
	for _, h := range far {
		both(h, true)
	}
	steps := 2 + n.rng.below(6)
	healed := n.healed
	n.running.Go(func() {
		defer func() {
			for _, h := range others {
				both(h, false)
			}
		}()
		wait := func(d time.Duration) bool {
			select {
			case <-time.After(d):
				return true
			case <-healed:
				return false
			}
		}
		for range steps {
			i, j, cut := n.random.below(len(near)), n.random.below(len(far)), n.random.in(2)
			near[i], far[j] = far[j], near[i]
			for _, h := range []*host{far[j], near[i]} {
				if !cut {
					h = map[*host]*host{far[j]: near[i], near[i]: far[j]}[h]
				}
				if !wait(n.random.upTo(n.times(1.2))) {
					return
				}
				both(h, slices.Contains(far, h))
			}
		}
	})
}

// slowLink makes one direction slow, by up to twice detect.
func (n *nemesis) slowLink() {
	a := n.host()
	b := n.others(a)[0]
	if n.rng.in(2) {
		a, b = b, a
	}
	delay, jitter, d := n.rng.between(n.times(0.02), n.times(1)), n.rng.between(n.times(0.02), n.times(1)), n.span()
	n.timeline.add("nemesis", "%s → %s takes %s + %s for %s", a.name, b.name, delay, jitter, d)
	n.network.change(a.address, b.address, func(l *link) { l.delay, l.jitter = delay, jitter })
	n.later(d, func() {
		n.network.change(a.address, b.address, func(l *link) { l.delay, l.jitter = n.network.near.delay, n.network.near.jitter })
	})
}

// lossy loses some segments from and to a host.
func (n *nemesis) lossy() {
	h, loss, d := n.host(), 0.6*n.rng.unit(), n.span()
	n.timeline.add("nemesis", "%s loses %.0f %% for %s", h.name, 100*loss, d)
	set := func(loss float64) {
		for _, o := range n.hosts {
			n.network.change(h.address, o.address, func(l *link) { l.loss = loss })
			n.network.change(o.address, h.address, func(l *link) { l.loss = loss })
		}
	}
	set(loss)
	n.later(d, func() { set(0) })
}

func (n *nemesis) resetConnections() {
	a := n.host()
	b := n.others(a)[0]
	n.timeline.add("nemesis", "resets connections between %s and %s", a.name, b.name)
	n.network.breakSome(a.address, b.address)
}

// delayAll sets the one-way delay between all hosts.
func (w *world) delayAll(delay time.Duration) {
	w.timeline.add("nemesis", "all links take %s", delay)
	for _, a := range w.hosts {
		for _, b := range w.hosts {
			w.network.change(a.address, b.address, func(l *link) { l.delay = delay })
		}
	}
}
