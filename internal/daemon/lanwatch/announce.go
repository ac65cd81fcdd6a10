package lanwatch

import (
	"context"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// Wire is what an [Announcer] needs of a [vip.Binder].
type Wire interface {
	Config() vip.Config
	AwaitLinkChange(ctx context.Context) error
	AwaitClaim(ctx context.Context) (vip.Owner, error)
}

// announcementSender paces the announcements. Refresh sends one packet per VIP, and Announce both forms.
type announcementSender interface {
	Announce([]vip.Address) error
	Refresh([]vip.Address) error
}

// Announcer keeps the neighbours' caches pointing at the holder after the agent's announcements of a
// takeover have ended. All exported fields are required.
//
// It announces each VIP in turn within vip.announce_interval, and all in a burst after each event that can make a cache
// wrong: an interface has changed, another host has claimed a VIP, or a silent member is back. That member
// may have been a paused holder, or a partition may have hidden the takeover from some neighbours.
type Announcer struct {
	Wire    Wire
	Sender  announcementSender
	Status  func() cluster.Status
	Changed func() <-chan struct{} // closed at the next change of the leader or the lease
	Log     *zap.Logger
}

const (
	// defendInterval is the minimum interval between bursts that answer claims,
	// so that two hosts with the same address do not flood the network (RFC 5227
	// §2.4).
	defendInterval = 10 * time.Second
	// linkPause is the minimum interval between bursts caused by interface
	// changes.
	linkPause = time.Second
	minStep   = 50 * time.Millisecond
)

// Run announces while this host holds, until ctx ends.
func (a *Announcer) Run(ctx context.Context) error {
	plan := schedule{last: time.Now(), addresses: a.Wire.Config().Addresses}
	var term uint64
	for ctx.Err() == nil {
		changed := a.Changed()
		s := a.Status()
		again := wait.Tick(s.Lease.Held) // a reload may turn the announcements on
		switch cfg := a.Wire.Config(); {
		case !cfg.Announce || len(cfg.Addresses) == 0:
		case holds(s):
			if s.Term != term { // a reload must not postpone the next announcement
				plan = schedule{last: time.Now(), addresses: cfg.Addresses}
				term = s.Term
			}
			a.serve(ctx, cfg, s, &plan)
			continue
		case s.Lease.Held: // about to bind
			again = time.After(step(s))
		}
		select {
		case <-changed:
		case <-again:
		case <-ctx.Done():
		}
	}
	return nil
}

func holds(s cluster.Status) bool { return s.Holding != nil && s.Holding.Held }

// step is the interval between the announcements of a burst, and between checks
// of an unreachable member.
func step(s cluster.Status) time.Duration { return min(max(s.Detect/4, minStep), time.Second/2) }

// serve announces until ctx ends, the term of first is over, or the configuration differs from cfg.
func (a *Announcer) serve(ctx context.Context, cfg vip.Config, first cluster.Status, plan *schedule) {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	events := make(chan string)
	watching.Go(func() {
		a.watch(ctx, events, linkPause, func() (string, error) { return "an interface has changed", a.Wire.AwaitLinkChange(ctx) })
	})
	watching.Go(func() {
		a.watch(ctx, events, defendInterval, func() (string, error) {
			owner, err := a.Wire.AwaitClaim(ctx)
			return "another host has claimed a VIP: " + owner.String(), err
		})
	})

	var silent []string
	event := ""
	for s := first; ctx.Err() == nil && holds(s) && s.Term == first.Term; s = a.Status() {
		now := a.Wire.Config()
		if !now.Announce || !slices.Equal(now.Addresses, cfg.Addresses) {
			return
		}
		was := silent
		silent = silentMembers(s)
		for _, name := range was {
			if !slices.Contains(silent, name) {
				event = name + " is back"
			}
		}
		if event != "" {
			a.Log.Debug("announcing the VIPs again", zap.String("reason", event))
			plan.burst(s)
		}
		delay := wait.Coalesced(time.Second)
		if len(plan.pending) > 0 || len(silent) > 0 || s.Holding.For < 2*s.Detect {
			delay = step(s)
		}
		if err := plan.send(a.Sender, now, delay); err != nil && holds(a.Status()) {
			a.Log.Warn("cannot announce the VIPs", zap.String("error", hint.Text(err)))
		}
		select {
		case event = <-events:
		case <-time.After(delay):
			event = ""
		case <-ctx.Done():
		}
	}
}

// watch sends what await returns to events, and pauses after each, until ctx ends.
func (a *Announcer) watch(ctx context.Context, events chan<- string, pause time.Duration, await func() (string, error)) {
	for {
		event, err := await()
		if err == nil {
			select {
			case events <- event:
			case <-ctx.Done():
			}
		} else if ctx.Err() == nil {
			a.Log.Debug("cannot watch for reasons to announce the VIPs", zap.Error(err))
		}
		if !wait.Sleep(ctx, pause) {
			return
		}
	}
}

// silentMembers lists the hosts that have missed their heartbeats, or have not
// been heard from since the failover. A member that was stopped gracefully has
// closed its gate.
func silentMembers(s cluster.Status) (names []string) {
	for _, m := range s.Hosts() {
		if !m.Stopped && m.Contact >= min(s.Detect, max(s.Holding.For, s.Detect/2)) {
			names = append(names, m.Name)
		}
	}
	return names
}

// schedule says when to announce.
type schedule struct {
	addresses []vip.Address // those of the last call of send
	last      time.Time     // when all were announced together
	refreshed []time.Time   // when each has had its turn since; nil before the first
	pending   []time.Time   // the rest of a burst
}

// burst plans announcements that outlast the lease of a holder that has just woken, which is shorter than
// detect, and the moment that a switch port needs to forward again.
func (p *schedule) burst(s cluster.Status) {
	now := time.Now()
	p.pending = nil
	for _, after := range []time.Duration{0, step(s), 2 * step(s), s.Detect, s.Detect + time.Second, s.Detect + 3*time.Second} {
		p.pending = append(p.pending, now.Add(after))
	}
}

// send sends what cannot wait for the next call, which comes after the time next.
func (p *schedule) send(to announcementSender, cfg vip.Config, next time.Duration) error {
	const jitter = 100 * time.Millisecond // of the calls, which must not advance a refresh by a whole polling interval
	now := time.Now()
	planned := len(p.pending)
	changed := !slices.Equal(p.addresses, cfg.Addresses)
	p.addresses = cfg.Addresses
	p.pending = slices.DeleteFunc(p.pending, func(at time.Time) bool { return !at.After(now) })
	switch {
	case len(p.pending) < planned:
		p.last = now
		p.refreshed = nil
		return to.Announce(cfg.Addresses)
	case cfg.AnnounceInterval == 0:
		p.refreshed = nil
		return nil
	case changed: // the turns have changed, and no VIP may miss its own
		p.last = now
		p.refreshed = nil
		return to.Refresh(cfg.Addresses)
	}
	n := len(cfg.Addresses)
	for len(p.refreshed) < n { // the first turns come early, which spreads them over the interval
		p.refreshed = append(p.refreshed, p.last.Add(-cfg.AnnounceInterval/time.Duration(n)*time.Duration(n-1-len(p.refreshed))))
	}
	var due []vip.Address
	for i, a := range cfg.Addresses {
		if now.Sub(p.refreshed[i])+max(0, next-jitter) >= cfg.AnnounceInterval {
			due = append(due, a)
			p.refreshed[i] = now
		}
	}
	if len(due) == 0 {
		return nil
	}
	return to.Refresh(due)
}
