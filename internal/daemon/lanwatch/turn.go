package lanwatch

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/vip"
)

// Await waits until one more request may leave an interface, and reports false if ctx is done first. It waits only under
// a configured rate: without one, the callers' own intervals apply. An urgent request precedes the refreshes.
func (h *Queues) Await(ctx context.Context, link string, urgent bool) bool {
	rate := h.configuredRate(link)
	if rate == 0 {
		return true
	}
	if ctx.Err() != nil {
		return false
	}
	p := queuedPacket{turn: make(chan struct{})}
	h.mu.Lock()
	l := h.link(link)
	l.limit = limit{rate: rate, strict: true}
	l.add(p, urgent)
	h.release(l, nil)
	h.mu.Unlock()
	select {
	case <-p.turn:
		return true
	case <-ctx.Done():
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	l.remove(func(other queuedPacket) bool { return other == p })
	return false
}

// configuredRate returns the lowest vip.announce_rate of the groups on an interface; 0 if none has one.
func (h *Queues) configuredRate(link string) (rate int) {
	h.mu.Lock()
	all := h.senders
	h.mu.Unlock()
	for _, s := range all {
		cfg := s.cfg.VIPs()
		if cfg.AnnounceRate > 0 && slices.ContainsFunc(cfg.Addresses, func(a vip.Address) bool { return a.Interface == link }) {
			rate = min(cmp.Or(rate, cfg.AnnounceRate), cfg.AnnounceRate)
		}
	}
	return rate
}

// IsLimited reports whether the interface of one of the addresses has a configured rate.
func (h *Queues) IsLimited(some []vip.Address) bool {
	var links []string
	for _, a := range some {
		links = append(links, a.Interface)
	}
	return slices.ContainsFunc(slices.Compact(links), func(link string) bool { return h.configuredRate(link) > 0 })
}

// Ask passes addresses to ask, which sends a request for each. Under a configured rate it passes one at a time, and leaves
// out those whose turn has not come when ctx is done.
func (h *Queues) Ask(ctx context.Context, some []vip.Address, urgent bool, ask func([]vip.Address) ([]vip.Owner, error)) ([]vip.Owner, error) {
	if !h.IsLimited(some) {
		return ask(some)
	}
	var found []vip.Owner
	for _, a := range some {
		if !h.Await(ctx, a.Interface, urgent) {
			break
		}
		owners, err := ask([]vip.Address{a})
		if err != nil {
			return found, err
		}
		found = append(found, owners...)
	}
	return found, nil
}

// followUps is how many more requests the duplicate check usually sends to tell an owner from a proxy.
const followUps = 4

// Charged returns a duplicate check whose further requests count towards the rate.
func (h *Queues) Charged(check func([]vip.Address) ([]vip.Owner, error)) func([]vip.Address) ([]vip.Owner, error) {
	return func(some []vip.Address) ([]vip.Owner, error) {
		owners, err := check(some)
		if len(owners) == 0 {
			return nil, err
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		l := h.link(owners[0].Interface)
		l.sent = slices.DeleteFunc(l.sent, func(at time.Time) bool { return time.Since(at) >= window })
		l.sent = append(l.sent, slices.Repeat([]time.Time{time.Now()}, followUps)...)
		return owners, err
	}
}
