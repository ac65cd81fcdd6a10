package takeover

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip/lan"
)

// If nobody holds while the peer port is blocked, the probes of both hosts go unanswered, and in the mode available
// both would take over. So a host that is about to do so sends an intent beside its last probes, and goes on until it
// holds. A host that hears an intent waits (Rule "intent", test/model/intent.pml). Each sends before it decides, so at least
// one of the two hears the other in time. A dead peer sends none, and an ordinary failover does not wait.

// intentWait returns for how long a host waits after its peer's last intent. The shorter time lets a peer that has got
// the lease run the duplicate check and bind the VIPs. If both hosts wait, the host with the lower ID tries again long
// before the other, and its new intents extend the other's wait.
func intentWait(isLower bool) time.Duration {
	if isLower {
		return 6 * lan.Timeout
	}
	return 15 * lan.Timeout
}

// intents hears the peer's intents.
type intents struct {
	last      atomic.Pointer[time.Time]         // when the last intent arrived; nil if none has
	listeners map[segmentKey]context.CancelFunc // only [Watcher.run] uses them
}

// isPending reports whether this host still waits because of the last intent.
func (i *intents) isPending(isLower bool) bool {
	last := i.last.Load()
	return last != nil && time.Since(*last) < intentWait(isLower)
}

// listenOnly ends the listeners on all other networks.
func (i *intents) listenOnly(keys []segmentKey) {
	maps.DeleteFunc(i.listeners, func(key segmentKey, stop context.CancelFunc) bool {
		if slices.Contains(keys, key) {
			return false
		}
		stop()
		return true
	})
}

// listenForIntents listens on the networks of all groups that this host might take.
func (h *Watcher) listenForIntents(ctx context.Context, s pair.Status) {
	var keys []segmentKey
	for _, w := range h.watches {
		if s.Mode == pair.Available && !w.status.Holds && w.canProbe(s) {
			for _, p := range w.probes {
				keys = append(keys, p.segmentKey)
			}
		}
	}
	h.intents.listenOnly(keys)
	for _, key := range keys {
		if h.intents.listeners[key] == nil {
			ctx, stop := context.WithCancel(ctx)
			h.intents.listeners[key] = stop
			h.listening.Go(func() { h.hearIntents(ctx, key, s.PeerMACs) })
		}
	}
}

func (h *Watcher) hearIntents(ctx context.Context, key segmentKey, peerMACs []string) {
	heard := func(from net.HardwareAddr) {
		if slices.Contains(peerMACs, from.String()) {
			h.intents.last.Store(new(time.Now()))
		}
	}
	for {
		err := h.Network.HearIntents(ctx, key.link, key.is6, heard)
		if errors.Is(err, errors.ErrUnsupported) || !wait.Sleep(ctx, 2*lan.Timeout) { // the link may be back by then
			return
		}
	}
}

// intentsFor returns the intents for some groups: one for each of their networks and each of the peer's MAC addresses.
func intentsFor(watches []*watch, s pair.Status) (all []lan.Intent) {
	covered := make(map[segmentKey]bool)
	macs := slices.Compact(slices.Sorted(slices.Values(s.PeerMACs)))
	for _, w := range watches {
		for _, p := range w.probes {
			if covered[p.segmentKey] {
				continue
			}
			covered[p.segmentKey] = true
			for _, text := range macs {
				if mac, err := net.ParseMAC(text); err == nil {
					all = append(all, lan.Intent{Link: p.link, VIP: p.vips[0], To: mac})
				}
			}
		}
	}
	return all
}

// sendIntents only logs a failure, since a host that cannot send must not keep the service down.
func (h *Watcher) sendIntents(ctx context.Context, all []lan.Intent) {
	for _, intent := range all {
		if !h.Pace(ctx, intent.Link, true) {
			return
		}
		if err := h.Network.SendIntent(intent); err != nil {
			h.Log.Debug("cannot tell the other host of the takeover", zap.Error(err))
		}
	}
}

// intentsOfRound returns the intents for the next round of probes, and notes whether a takeover may follow that round.
func (h *Watcher) intentsOfRound(s pair.Status) []lan.Intent {
	h.search.intends = s.Mode == pair.Available && h.search.hurry && intends(h.facts(s))
	if !h.search.intends {
		return nil
	}
	// A first probe is usually answered, if only the peer port is blocked.
	unanswered := slices.DeleteFunc(h.probed(s), func(w *watch) bool { return w.status.Holds || w.misses == 0 })
	return intentsFor(unanswered, s)
}

// extendIntent keeps sending while a takeover is stored and its groups elect this host, which may take long. The
// sending ends when this host holds those groups, when the takeover can no longer start a lease, or when stop is
// called.
func (h *Watcher) extendIntent(ctx context.Context, f facts, d decision) (stop context.CancelFunc) {
	ctx, stop = context.WithTimeout(ctx, 2*f.detect)
	isTaken := func(g pair.Seat) bool { return !g.Holds && !slices.Contains(d.except, g.Name) }
	taken := slices.DeleteFunc(slices.Clone(h.watches), func(w *watch) bool {
		return f.Mode != pair.Available || f.OneWay || !isTaken(w.status) || !w.canProbe(f.Status)
	})
	all := intentsFor(taken, f.Status)
	h.listening.Go(func() {
		defer stop()
		for len(all) > 0 && wait.Sleep(ctx, lan.Timeout) {
			s := h.Votes.Status()
			if s.Contact != f.Contact || !slices.ContainsFunc(s.Groups, isTaken) {
				return
			}
			h.sendIntents(ctx, all)
		}
	})
	return stop
}
