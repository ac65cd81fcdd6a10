package takeover

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// A watch is this host's view of one group: on which networks its clients are, whether the interfaces to those work,
// and what the probes for its VIPs have found. This file keeps the watches in line with the configuration and the
// kernel. search.go and audit.go send the probes.

// watch is what this host has observed for one group with VIPs.
type watch struct {
	*Watched
	status pair.Seat      // the group's votes and health at the last step
	cfg    *config.Config // from which the next three follow

	probes   []*probe   // one for each network on which the VIPs are announced
	segments []*segment // the clients' networks
	linkDown error      // why no interface leads to any of them; else nil

	downSince time.Time // when the links last went down
	network   evidence  // at the end of the last round
	troubled  time.Time // when the link was last down, or the network lost
	wasLost   bool      // one of the networks was lost at the last look
	lostAt    time.Time // when a network was last lost
	released  time.Time // when this host last left the group to a healthy peer
	madeWay   time.Time // when this host last let go in this silence because it served nobody
	blocked   bool      // the last [forecast] says that this host would not take over
	blind     bool      // the peer serves, and has never answered a probe, so that probes prove nothing
	quiet     bool      // this host does not repeat its announcements
	cutOff    *segment  // the network for which this host has made itself unhealthy; else nil
	unplugged bool      // a bridge has lost its cable, and that counts as downtime
	sightings

	missedSince map[*segment]time.Time // since when the peer, in contact, gets no answer for the VIPs there

	// checksChanged is when this host's health or priority last changed. The cause may have hit the peer too, so its
	// earlier offers no longer count.
	checksChanged time.Time
	mayHaveRival  bool // this host has held while the two were apart, so the peer may have drawn the clients

	listeners     []*listener        // for offers, one on each network
	stopListening context.CancelFunc // nil unless there are any
}

// links caches the state of the interfaces for one step.
type links struct {
	network        lan.Network
	uplink, toPeer string // the interfaces that last had the default route, and the route to the peer
	states         map[string]lan.Link
	read           time.Time
}

func (l *links) reset(peer netip.Addr) {
	uplink, toPeer := l.network.Paths(peer)
	l.uplink = cmp.Or(uplink, l.uplink)
	l.toPeer = cmp.Or(toPeer, l.toPeer)
	l.states = make(map[string]lan.Link)
	l.read = time.Now()
}

func (l *links) state(name string) lan.Link {
	if _, known := l.states[name]; !known {
		l.states[name] = l.network.Link(name)
	}
	return l.states[name]
}

// check returns nil if an interface can carry clients' packets.
func (l *links) check(name string, ignoreCarrier bool) error {
	switch state := l.state(name); {
	case name == "":
		return hint.New("it has no route", "see `ip route` there")
	case !state.Up:
		return hint.New(name+" is down", "see `ip link` there")
	case !state.Carrier && !ignoreCarrier:
		return hint.New(name+" has no carrier", "check the cable and the switch port")
	}
	return nil
}

// refresh brings the watches in line with the groups, and reads the interfaces if they are older than maxAge.
func (h *Watcher) refresh(s pair.Status, maxAge time.Duration) {
	reread := time.Since(h.links.read) >= maxAge
	if reread {
		h.links.reset(addressOf(s.Peer))
	}
	var current []*watch
	for _, g := range h.Groups() {
		cfg := g.Active()
		i := slices.IndexFunc(s.Groups, func(status pair.Seat) bool { return status.Name == cfg.Group })
		if i < 0 {
			continue
		}
		w := h.watchOf(g)
		w.setStatus(s.Groups[i])
		if reread || w.cfg != cfg {
			w.cfg = cfg
			h.examine(w, s)
		}
		current = append(current, w)
	}
	for _, w := range h.watches {
		if !slices.Contains(current, w) {
			w.end()
		}
	}
	h.watches = current
}

func addressOf(peer pair.Member) netip.Addr {
	address, _ := netip.ParseAddrPort(peer.Address) // Raft dials it
	return address.Addr()
}

func (h *Watcher) watchOf(g *Watched) *watch {
	for _, w := range h.watches {
		if w.Watched == g {
			return w
		}
	}
	return &watch{Watched: g, missedSince: make(map[*segment]time.Time)}
}

func (w *watch) setStatus(status pair.Seat) {
	if status.Holds != w.status.Holds {
		w.sightings = sightings{}
		for _, p := range w.probes { // what the peer answered in an earlier tenure says nothing about its next one
			p.service = service{}
			p.due = time.Time{}
		}
	}
	if status.Healthy != w.status.Healthy || status.Priority != w.status.Priority {
		w.checksChanged = time.Now()
	}
	w.status = status
}

// end undoes all that the watch has told others.
func (w *watch) end() {
	w.endListening()
	w.clearCutOff()
	w.clearUnplugged()
	w.SetQuiet(false)
}

func (w *watch) setQuiet(quiet bool) {
	if quiet == w.quiet {
		return
	}
	w.quiet = quiet
	w.SetQuiet(quiet)
	if !quiet && w.status.Holds {
		w.Announce()
	}
}

// announceAfterSplit announces the VIPs once the peer is back, and says that it does not hold them. If the peer has
// held too, its last announcement may have come after this host's.
func (w *watch) announceAfterSplit(s pair.Status) {
	if !w.mayHaveRival || slices.Contains(s.Theirs.Holds, w.status.Name) {
		return
	}
	w.mayHaveRival = false
	if w.status.Holds {
		w.Announce()
	}
}

// examine finds the networks of a group's clients, and whether this host is attached to any. Those of a VIP on lo, and of
// a group without an address, are behind the default route or on the peer's network.
func (h *Watcher) examine(w *watch, s pair.Status) {
	var keys []segmentKey
	var problems []error
	vips := make(map[segmentKey][]netip.Addr)
	attach := func(key segmentKey, ignoreCarrier bool) {
		problems = append(problems, h.links.check(key.link, ignoreCarrier))
		if h.links.state(key.link).Ethernet && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	attachRouted := func(ignoreCarrier bool) { // the uplink may be a management network, and the other a crossover cable
		for _, link := range []string{h.links.toPeer, h.links.uplink} {
			attach(segmentKey{link, addressOf(s.Peer).Is6()}, ignoreCarrier)
		}
	}
	for _, a := range w.cfg.VIP.Addresses {
		if h.links.state(a.Interface).Virtual {
			attachRouted(a.IgnoreCarrier)
			continue
		}
		key := segmentKey{a.Interface, a.Prefix.Addr().Is6()}
		attach(key, a.IgnoreCarrier)
		if w.cfg.VIP.Announce && !w.cfg.VIP.NoDuplicateCheck {
			vips[key] = append(vips[key], a.Prefix.Addr())
		}
	}
	if len(w.cfg.VIP.Addresses) == 0 {
		attachRouted(false)
	}
	w.noteLinks(problems, h.surelyDownFor(s))
	w.segments = nil
	for _, key := range keys {
		w.segments = append(w.segments, h.segment(key))
	}
	w.setProbes(vips)
}

func (h *Watcher) segment(key segmentKey) *segment {
	if h.segments[key] == nil {
		h.segments[key] = &segment{segmentKey: key}
	}
	return h.segments[key]
}

// surelyDownFor returns for how long links that are found down now have been so. This host looks only once its peer is
// silent, and a silence that has just begun has the same cause. Counting from the look would let the peer take over, and
// start the service, before this host has begun to stop it.
func (h *Watcher) surelyDownFor(s pair.Status) time.Duration {
	if s.Silent >= s.Mode.SilenceLimit(h.Detect()) {
		return 0
	}
	betweenHeartbeats := h.Detect() / 5
	return max(0, s.Silent-betweenHeartbeats)
}

// untilRelease returns the time until a link has been down for long enough that this host gives a group up.
func (h *Watcher) untilRelease(s pair.Status) time.Duration {
	soonest := forever
	for _, w := range h.watches {
		if left := untilLinkRelease(time.Since(w.downSince), s.Silent, h.Detect()); w.linkDown != nil && w.status.Holds && left > 0 {
			soonest = min(soonest, left)
		}
	}
	return soonest
}

// noteLinks records the problem of each interface. One that has none is enough.
func (w *watch) noteLinks(problems []error, downFor time.Duration) {
	if w.linkDown != nil { // until some time after the last look
		w.troubled = time.Now()
	}
	if slices.Contains(problems, nil) {
		w.linkDown = nil
		return
	}
	if w.linkDown == nil {
		w.downSince = time.Now().Add(-downFor)
	}
	w.linkDown = problems[0]
	w.troubled = time.Now()
}

func (w *watch) setProbes(vips map[segmentKey][]netip.Addr) {
	earlier := w.probes
	w.probes = nil
	for _, segment := range w.segments {
		key := segment.segmentKey
		if len(vips[key]) == 0 {
			continue
		}
		p := &probe{segmentKey: key, segment: segment}
		// A network that stays keeps its probe, and with that its misses and whether the peer has ever answered.
		if i := slices.IndexFunc(earlier, func(p *probe) bool { return p.segmentKey == key }); i >= 0 {
			p = earlier[i]
		}
		p.vips = vips[key]
		w.probes = append(w.probes, p)
	}
}

// evidence returns the best of the group's segments.
func (w *watch) evidence() (best evidence) {
	for _, s := range w.segments {
		best = max(best, s.evidence())
	}
	return best
}

// isUntried reports whether no machine has answered on any of the group's networks since this process started.
func (w *watch) isUntried() bool {
	return len(w.segments) > 0 && !slices.ContainsFunc(w.segments, func(s *segment) bool { return s.hasWorked })
}

// weakest returns the worst evidence of the group's segments that have any. Clients may be on each of them.
func (w *watch) weakest() (worst evidence) {
	for _, s := range w.segments {
		if e := s.evidence(); worst == unknown || (e != unknown && e < worst) {
			worst = e
		}
	}
	return worst
}

// lacksReference reports whether no machine on the group's networks has answered, although this host has looked.
func (w *watch) lacksReference() bool {
	isNew := slices.ContainsFunc(w.segments, func(s *segment) bool { return s.surveys < vip.Questions })
	return len(w.segments) > 0 && !isNew && w.evidence() == unknown
}

// wasCutOff reports whether this host has lately lacked the clients' network, which makes it lose against a peer that
// has not. It outlasts the time that two hosts need to find each other.
func (w *watch) wasCutOff(detect time.Duration) bool {
	return time.Since(w.troubled) < 2*detect+2*time.Second
}
