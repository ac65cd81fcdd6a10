package takeover

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// A standby never takes a VIP for which its peer answers. Instead its probes carry an offer, which says what it misses
// as a client. A missing answer may be the standby's own fault, so the holder lets go only if it can confirm that (Rules
// "let go" and "serve"). The probes then go unanswered, and the standby takes over as after any failure.

// offerOn returns the offer for the next probe on a network; nil if the holder should stay whatever it says.
func (h *Watcher) offerOn(w *watch, p *probe, s pair.Status) *lan.Offer {
	missedElsewhere := slices.ContainsFunc(w.probes, func(other *probe) bool {
		return other.link != p.link && other.service.missed >= vip.Questions
	})
	switch {
	case s.Mode == pair.Confirm, w.status.Holds:
		return nil
	case s.Mode == pair.Fence && missedElsewhere && h.promisesFence(s):
		// A fence ends all groups, so the holder needs an offer for each, even for one that this host would not take.
		return &lan.Offer{MissedElsewhere: true}
	case s.Mode == pair.Fence, !w.couldTakeOver():
		return nil
	}
	bid := w.bid()
	return &lan.Offer{
		Unanswered:      p.service.unanswered >= vip.Questions && time.Since(w.madeWay) >= secondChance,
		MissedElsewhere: missedElsewhere,
		Priority:        bid.Priority,
		Delay:           bid.Delay,
	}
}

// promisesFence reports whether this host will fence a holder that lets go. Such a holder gives up even the networks
// that it still serves, and this host could take none of them without the device.
func (h *Watcher) promisesFence(s pair.Status) bool {
	h.Fencer.Inquire(dirty.Identity(s.Peer))
	return h.search.wouldFence && !h.search.fenceFailed && h.Fencer.DeviceAnswers(s)
}

func (w *watch) couldTakeOver() bool { return w.status.Healthy && !w.status.Holds && !w.blocked }

// bid says when this host would replace the group's holder.
func (w *watch) bid() pair.Bid {
	if !w.status.Preempts {
		return pair.Bid{}
	}
	return pair.Bid{Priority: w.status.Priority, Delay: w.cfg.PreemptDelay}
}

// bids returns the bids for the reports to the peer. They stand in for the offers where calls pass in one direction.
func (h *Watcher) bids(s pair.Status) map[string]pair.Bid {
	if s.Mode != pair.Available || !s.OneWay {
		return nil
	}
	bids := make(map[string]pair.Bid)
	for _, w := range h.watches {
		if w.status.Preempts {
			bids[w.status.Name] = w.bid()
		}
	}
	return bids
}

// listener hears the offers for a held group on one network, and watches the clients there while they come.
type listener struct {
	link     string
	vips     []netip.Addr
	peerMACs []string // an offer from any other machine is ignored

	last    atomic.Pointer[heardOffer] // nil before the first
	heard   wait.Signal                // has a value after each offer
	ignores atomic.Bool                // at the last look, a client's attempt to connect got no answer from this host
}

// heardOffer is an offer with its time of arrival.
type heardOffer struct {
	lan.Offer
	at time.Time
	// missedSince is when the first of the offers in a row with MissedElsewhere has arrived.
	missedSince time.Time
}

// listen lets a holder hear the offers of a peer that it cannot reach, also while it waits to be fenced.
func (h *Watcher) listen(ctx context.Context, w *watch, s pair.Status) {
	awaitsFence := s.Mode == pair.Fence && s.Suspended
	if s.Mode == pair.Confirm || (!w.status.Holds && !awaitsFence) {
		w.endListening()
		return
	}
	if w.stopListening != nil {
		return
	}
	ctx, w.stopListening = context.WithCancel(ctx)
	for _, p := range w.probes {
		l := &listener{link: p.link, vips: p.vips, peerMACs: s.PeerMACs, heard: wait.NewSignal()}
		w.listeners = append(w.listeners, l)
		h.listening.Go(func() { l.hearOffers(ctx, h.Network) })
		if s.Mode == pair.Available {
			h.listening.Go(func() { l.watchClients(ctx, h.Network, w.Watched, h.Detect()) })
		}
	}
}

func (w *watch) endListening() {
	if w.stopListening != nil {
		w.stopListening()
		w.stopListening = nil
		w.listeners = nil
	}
}

func (l *listener) isPeer(mac net.HardwareAddr) bool {
	return slices.Contains(l.peerMACs, mac.String())
}

func (l *listener) hearOffers(ctx context.Context, network lan.Network) {
	for ctx.Err() == nil {
		offer, from, err := network.AwaitOffer(ctx, l.link, l.vips)
		if err != nil || !l.isPeer(from) { // this host keeps holding
			wait.Sleep(ctx, time.Second)
			continue
		}
		heard := &heardOffer{Offer: offer, at: time.Now(), missedSince: time.Now()}
		if last := l.last.Load(); last != nil && last.MissedElsewhere {
			heard.missedSince = last.missedSince
		}
		l.last.Store(heard)
		l.heard.Send()
	}
}

// watchClients looks once after each offer, so the holder of a dead peer pays nothing.
func (l *listener) watchClients(ctx context.Context, network lan.Network, g *Watched, timeout time.Duration) {
	for {
		select {
		case <-l.heard:
		case <-ctx.Done():
			return
		}
		own := network.Listeners()
		isService := func(at netip.AddrPort) bool { return g.isService(own, at) }
		clients := lan.Clients{Link: l.link, VIPs: l.vips, IsPeer: l.isPeer, IsService: isService, Timeout: timeout}
		l.ignores.Store(network.IgnoresClients(ctx, clients))
		wait.Sleep(ctx, 2*lan.Timeout)
	}
}

// weighOffers fills in the facts that follow from the peer's offers.
func (h *Watcher) weighOffers(w *watch, s pair.Status, g *groupFacts) {
	var bid pair.Bid
	if s.OneWay {
		g.offered = slices.Contains(s.Theirs.Healthy, w.status.Name)
		bid = s.Theirs.Bids[w.status.Name]
	}
	lifetime := 2*time.Second + time.Duration(len(h.watches))*packetGap // the probes of many groups come less often
	for _, l := range w.listeners {
		offer := l.last.Load()
		if s.OneWay || offer == nil || time.Since(offer.at) >= lifetime || offer.at.Before(w.checksChanged) {
			continue
		}
		g.offered = true
		bid = pair.Bid{Priority: offer.Priority, Delay: offer.Delay}
		if offer.MissedElsewhere {
			h.search.fenceExpected = later(h.search.fenceExpected, offer.at)
		}
		if why := h.whyUnserved(w, l, offer); why != "" {
			g.unserved = why + ", and " + s.Peer.Name + " gets no answer there either"
		}
	}
	switch {
	case !w.status.Weakened || bid.Priority <= w.status.Priority:
		w.outrankedSince = time.Time{}
	case w.outrankedSince.IsZero():
		w.outrankedSince = time.Now()
	}
	g.outranked = !w.outrankedSince.IsZero() && time.Since(w.outrankedSince) >= bid.Delay
}

// whyUnserved returns how this host confirms what an offer misses, or "" if it does not.
func (h *Watcher) whyUnserved(w *watch, l *listener, offer *heardOffer) string {
	if offer.Unanswered && l.ignores.Load() {
		return "this host answers no client on " + l.link
	}
	for _, s := range w.segments {
		if offer.MissedElsewhere && s.link != l.link && h.isLostAlone(s, offer.missedSince, offer.at) {
			return "no other machine answers on " + s.link
		}
	}
	return ""
}
