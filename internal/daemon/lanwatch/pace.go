package lanwatch

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// This file limits the ARP and neighbour discovery packets that a host sends on each interface. Switches
// with ARP inspection disable a port that sends too many.

// Queues has the queues of the interfaces, which all groups share. The zero value is ready to use.
type Queues struct {
	mu      sync.Mutex
	links   map[string]*link
	senders []*Sender
}

// SenderConfig is what a [Sender] needs of its group. All fields are required.
type SenderConfig struct {
	VIPs  func() vip.Config
	Send  func(some []vip.Address, replies bool) error // see [vip.Binder.SendAnnouncements]
	Holds func() bool                                  // the group has the lease, and its VIPs are bound
	Term  func() uint64                                // of the lease
	Log   *zap.Logger
}

// Sender sends the packets of one group. Its methods do not wait for the queue: they send what may leave now, and
// [Sender.Run] sends the rest.
//
// The first announcement of a VIP in a term precedes all other packets, and waits only for a configured rate.
type Sender struct {
	cfg          SenderConfig
	host         *Queues
	wake, probed wait.Signal

	// Guarded by host.mu:
	quiet     bool
	term      uint64
	announced map[vip.Address]bool // in term
	due       [kinds][]vip.Address // have left the queue
}

// NewSender returns the sender of a group.
func (h *Queues) NewSender(cfg SenderConfig) *Sender {
	return &Sender{cfg: cfg, host: h, wake: wait.NewSignal(), probed: wait.NewSignal(), announced: make(map[vip.Address]bool)}
}

// Announce announces VIPs in both forms of ARP, since some neighbours honour only one of them.
func (s *Sender) Announce(some []vip.Address) error {
	s.enqueue(some, request, reply)
	return s.flush()
}

// Refresh announces VIPs with one packet each.
func (s *Sender) Refresh(some []vip.Address) error {
	s.enqueue(some, request)
	return s.flush()
}

// SetQuiet says whether to drop all announcements but the first of each VIP in a term.
func (s *Sender) SetQuiet(quiet bool) {
	s.host.mu.Lock()
	defer s.host.mu.Unlock()
	s.quiet = quiet
}

// Probe passes all VIPs to ask, each when its turn has come. It blocks until then, or until the group has ceased
// to hold.
func (s *Sender) Probe(ctx context.Context, ask func([]vip.Address) ([]vip.Owner, error)) (found []vip.Owner, err error) {
	cfg := s.cfg.VIPs()
	if !cfg.Announce || cfg.NoDuplicateCheck {
		return nil, nil
	}
	for s.enqueue(cfg.Addresses, probe); ; {
		waiting := s.awaitsProbes()
		if some := s.collect(probe); len(some) > 0 {
			owners, failed := ask(some)
			found = append(found, owners...)
			err = cmp.Or(err, failed)
		}
		if !waiting {
			return found, err
		}
		select {
		case <-s.probed:
		case <-ctx.Done():
			return nil, nil
		}
	}
}

// Introducing reports whether a VIP still waits for its first announcement.
func (s *Sender) Introducing() bool {
	s.host.mu.Lock()
	defer s.host.mu.Unlock()
	for _, l := range s.host.links {
		if slices.ContainsFunc(l.first, func(p queuedPacket) bool { return p.from == s }) {
			return true
		}
	}
	return false
}

func (s *Sender) awaitsProbes() bool {
	s.host.mu.Lock()
	defer s.host.mu.Unlock()
	for _, l := range s.host.links {
		if slices.ContainsFunc(l.rest, func(p queuedPacket) bool { return p.from == s && p.kind == probe }) {
			return true
		}
	}
	return false
}

// Run sends the packets that had to wait, until ctx is done. It drops them once the group has ceased to hold.
func (s *Sender) Run(ctx context.Context) {
	h := s.host
	h.mu.Lock()
	h.senders = append(slices.Clone(h.senders), s)
	h.mu.Unlock()
	failure := ""
	for {
		select {
		case <-s.wake:
		case <-ctx.Done():
			s.drop()
			h.mu.Lock()
			defer h.mu.Unlock()
			h.senders = slices.DeleteFunc(slices.Clone(h.senders), func(other *Sender) bool { return other == s })
			return
		}
		if !s.cfg.Holds() {
			s.drop()
			continue
		}
		err := s.flush()
		if err != nil && failure == "" && s.cfg.Holds() {
			s.cfg.Log.Warn("cannot announce the VIPs", zap.String("error", hint.Text(err)))
		}
		failure = hint.Text(err)
	}
}

// drop forgets the waiting packets.
func (s *Sender) drop() {
	s.host.mu.Lock()
	defer s.host.mu.Unlock()
	for _, l := range s.host.links {
		l.remove(func(p queuedPacket) bool { return p.from == s })
	}
	s.due = [kinds][]vip.Address{}
	clear(s.announced)
	s.probed.Send()
}

// enqueue queues packets of the given kinds for each address.
func (s *Sender) enqueue(some []vip.Address, which ...kind) {
	cfg := s.cfg.VIPs()
	term := s.cfg.Term()
	h := s.host
	if !cfg.Announce || len(some) == 0 {
		return
	}
	limits := s.limits(cfg)
	configured := setOf(cfg.Addresses)
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(s.announced, func(a vip.Address, _ bool) bool { return term != s.term || !configured[a] })
	s.term = term
	if s.quiet && which[0] != probe {
		some = slices.DeleteFunc(slices.Clone(some), func(a vip.Address) bool { return s.announced[a] })
	}
	for _, k := range which {
		for _, a := range some {
			if configured[a] && (k != reply || a.Prefix.Addr().Is4()) {
				h.link(a.Interface).add(queuedPacket{from: s, address: a, kind: k}, k == request && !s.announced[a])
				s.announced[a] = s.announced[a] || k == request
			}
		}
	}
	flushing := s
	if which[0] == probe {
		flushing = nil
	}
	for name, limit := range limits {
		l := h.link(name)
		l.limit = limit
		h.release(l, flushing)
	}
}

// longestRound is the time in which the default rate announces all VIPs, unless they are refreshed more often.
const longestRound = 3 * time.Second

// limits returns the limit of each interface in own. It is the lowest rate that a group has configured there.
// Without one, it is what the refreshes and probes of the groups that hold need.
func (s *Sender) limits(own vip.Config) map[string]limit {
	s.host.mu.Lock()
	all := s.host.senders
	s.host.mu.Unlock()
	rates := make(map[string]int)
	needs := make(map[string]float64)
	count := func(cfg vip.Config, holds bool) {
		round := min(cmp.Or(cfg.AnnounceInterval, longestRound), longestRound)
		for _, a := range cfg.Addresses {
			if cfg.AnnounceRate > 0 {
				rates[a.Interface] = min(cmp.Or(rates[a.Interface], cfg.AnnounceRate), cfg.AnnounceRate)
			}
			if holds && cfg.Announce {
				needs[a.Interface] += 1.5 / round.Seconds()
			}
		}
	}
	count(own, true)
	for _, other := range all {
		if other != s {
			count(other.cfg.VIPs(), other.cfg.Holds())
		}
	}
	limits := make(map[string]limit)
	for _, a := range own.Addresses {
		rate := rates[a.Interface]
		limits[a.Interface] = limit{cmp.Or(rate, max(defaultRate, int(needs[a.Interface]))), rate > 0}
	}
	return limits
}

// link returns the queue of an interface. The caller holds h.mu.
func (h *Queues) link(name string) *link {
	if h.links == nil {
		h.links = make(map[string]*link)
	}
	if h.links[name] == nil {
		h.links[name] = &link{queued: make(map[queuedPacket]bool)}
	}
	return h.links[name]
}

// release passes the packets whose turn has come to their senders, and repeats that while packets wait. It does not
// wake flushing, which is about to send its own. The caller holds h.mu.
func (h *Queues) release(l *link, flushing *Sender) {
	for _, p := range l.take(time.Now()) {
		if p.turn != nil {
			close(p.turn)
			continue
		}
		p.from.due[p.kind] = append(p.from.due[p.kind], p.address)
		if p.kind == probe {
			p.from.probed.Send()
		}
		if p.from != flushing {
			p.from.wake.Send()
		}
	}
	if len(l.queued) > 0 && l.timer == nil {
		l.timer = time.AfterFunc(tick, func() {
			h.mu.Lock()
			defer h.mu.Unlock()
			l.timer = nil
			h.release(l, nil)
		})
	}
}

// collect returns the addresses whose turn has come, except those that a reload has removed meanwhile: no gate
// would stop their announcements.
func (s *Sender) collect(k kind) []vip.Address {
	s.host.mu.Lock()
	some := s.due[k]
	s.due[k] = nil
	s.host.mu.Unlock()
	if len(some) == 0 {
		return nil
	}
	configured := setOf(s.cfg.VIPs().Addresses)
	return slices.DeleteFunc(some, func(a vip.Address) bool { return !configured[a] })
}

// flush sends the announcements whose turn has come.
func (s *Sender) flush() (err error) {
	for _, k := range []kind{request, reply} {
		if some := s.collect(k); len(some) > 0 {
			err = errors.Join(err, s.cfg.Send(some, k == reply))
		}
	}
	return err
}

func setOf(addresses []vip.Address) map[vip.Address]bool {
	set := make(map[vip.Address]bool, len(addresses))
	for _, a := range addresses {
		set[a] = true
	}
	return set
}
