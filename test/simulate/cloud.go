package simulate

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	reconciler "github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/config"
)

// provider is the cloud's API, shared by all groups. It applies each write when it arrives, whoever holds by then.
type provider struct {
	interval time.Duration // cloud.interval

	mu       sync.Mutex
	delay    time.Duration        // until an accepted write takes effect
	targets  map[string]string    // the host at which each address points
	faults   map[string]callFault // by host
	answered map[*host]time.Time  // when a read of each host last succeeded
	inFlight int                  // writes that have not taken effect
	calls    int
}

// callFault is what happens to the calls of a host.
type callFault string

const (
	callsLate      callFault = "arrive late"
	callsLost      callFault = "are lost"
	callsThrottled callFault = "are throttled"
	callsFail      callFault = "get no answer"
	callsRefused   callFault = "are refused"
)

const (
	callTime    = 20 * time.Millisecond
	callTimeout = 10 * time.Second
	latestCall  = 5 * time.Minute // AWS accepts a signed request for this long
)

var errNoAnswer = errors.New("no answer in time")

func newProvider(c *random) *provider {
	return &provider{
		interval: c.between(time.Second, 30*time.Second), delay: c.between(time.Millisecond, 5*time.Second),
		targets: make(map[string]string), faults: make(map[string]callFault), answered: make(map[*host]time.Time),
	}
}

// cloud returns the key cloud in the file of h. A reload removes and adds it.
func (h *host) cloud() *config.Cloud {
	if !h.world.profile.Cloud || h.settings.Node.Witness || h.edited.Load() {
		return nil
	}
	return &config.Cloud{Interval: h.world.provider.interval, Timeout: 2 * time.Minute}
}

// Cloud returns a driver for the simulated provider.
func (p platform) Cloud(t reconciler.Target) reconciler.Driver {
	c := cloudCalls{provider: p.host.world.provider, vipd: p.daemon}
	for _, a := range t.Addresses {
		c.addresses = append(c.addresses, a.String())
	}
	if len(c.addresses) == 0 {
		c.addresses = []string{"the address of " + p.host.settings.Group}
	}
	return c
}

// cloudCalls is the provider as one daemon sees it.
type cloudCalls struct {
	*provider
	vipd      *vipd
	addresses []string
}

// send returns the fault that hits a call.
func (c cloudCalls) send() callFault {
	c.vipd.process.pass()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls++
	return c.faults[c.vipd.host.name]
}

// respond waits for an answer, or for the timeout if there is none.
func respond(ctx context.Context, err error) error {
	wait := callTime
	if errors.Is(err, errNoAnswer) {
		wait = callTimeout
	}
	select {
	case <-time.After(wait):
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c cloudCalls) Read(ctx context.Context) (writes []reconciler.Write, err error) {
	switch f := c.send(); {
	case f == callsThrottled:
		err = reconciler.ErrThrottled
	case f == callsFail, f == callsLost && c.vipd.host.world.random.in(3):
		err = errNoAnswer
	default:
		c.noteAnswer(c.vipd.host)
	}
	for _, a := range c.addresses {
		if c.target(a) != c.vipd.host.name {
			writes = append(writes, func(ctx context.Context) error { return c.write(ctx, a) })
		}
	}
	return writes, respond(ctx, err)
}

func (c cloudCalls) Verify(ctx context.Context) error {
	if _, err := c.Read(ctx); err != nil || c.send() != callsRefused {
		return err
	}
	return reconciler.ErrRefused
}

// write checks that only a lease holder writes.
func (c cloudCalls) write(ctx context.Context, address string) error {
	fault, h := c.send(), c.vipd.host
	if c.vipd.process.dead.Load() {
		return errDead
	}
	w := h.world
	w.mu.Lock()
	w.timeline.add(h.name, "claims %s; its calls %s", address, cmp.Or(fault, "work"))
	w.totals.Claims++
	now := h.clock.now()
	ended := min(h.kernel.closedFor(now), now.Sub(h.kernel.leased))
	w.judgeLocked(invClaimNeedsLease, ended <= w.detect/10).unlessStalled(h).orFail("%s writes to the provider, and its lease ended %s ago", h.name, ended)
	w.mu.Unlock()
	switch fault {
	case callsThrottled:
		return respond(ctx, reconciler.ErrThrottled)
	case callsRefused:
		return respond(ctx, reconciler.ErrRefused)
	case callsFail:
		return respond(ctx, errNoAnswer)
	case callsLost: // on its way, or after it was accepted
		return respond(ctx, pick(w.random, []error{nil, errNoAnswer}))
	case callsLate:
		c.apply(h, address, w.random.upTo(min(latestCall, 60*w.detect)))
		return respond(ctx, errNoAnswer)
	}
	c.apply(h, address, 0)
	return respond(ctx, nil)
}

// apply points an address at h, after the usual delay and another.
func (p *provider) apply(h *host, address string, late time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.inFlight++
	time.AfterFunc(p.delay+late, func() {
		h.world.timeline.add("provider", "%s points at %s", address, h.name)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.targets[address], p.inFlight = h.name, p.inFlight-1
	})
}

func (p *provider) target(address string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.targets[address]
}

func (p *provider) noteAnswer(h *host) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.answered[h] = time.Now()
}

func (p *provider) hasAnswered(h *host, since time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.answered[h].Before(since)
}

func (p *provider) busy() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.inFlight > 0
}

func (p *provider) set(f callFault, hosts ...*host) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, h := range hosts {
		p.faults[h.name] = f
	}
}

// steal points all addresses at a machine outside the cluster.
func (p *provider) steal() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.targets)
}

// cloudFault returns a fault of the calls of one host or of all. A switchover may follow, so that there are claims.
func cloudFault(f callFault) func(*nemesis) {
	return func(n *nemesis) {
		hosts, d := n.hosts, max(3*n.span(), n.rng.between(time.Second, time.Minute))
		if n.rng.in(2) {
			hosts = []*host{n.host()}
		}
		for _, h := range hosts {
			n.timeline.add(h.name, "its calls to the provider %s for %s", f, d)
		}
		n.provider.set(f, hosts...)
		n.later(d, func() { n.provider.set("", hosts...) })
		if n.rng.in(2) {
			n.transfer()
		}
	}
}

func stealAddresses(n *nemesis) {
	n.timeline.add("provider", "all addresses are stolen")
	n.provider.steal()
}

// withCloud returns p with the key cloud, and the faults of the provider.
func (p Profile) withCloud() Profile {
	p.Cloud = true
	for _, kind := range []string{"cloud late", "cloud loses", "cloud throttles", "cloud away", "cloud refuses", "cloud stolen"} {
		p.Weight[kind] = 2
	}
	return p
}

// misdirected returns an address that does not point at its group's holder, and that holder.
func (w *world) misdirected() (string, *vipd) {
	for _, g := range append([]*world{w}, w.groups...) {
		d := g.serving(true)
		if d == nil || d.settings.Load().Cloud == nil {
			continue
		}
		for _, a := range ips(d.settings.Load().VIP.Addresses) {
			if (w.vips == nil || d.host.serves(a)) && w.provider.target(a) != d.host.name {
				return a, d
			}
		}
	}
	return "", nil
}

// checkCloud checks the bound of docs/clouds.md: once the faults have ended and the last late call has arrived, each
// address points at its holder within a minute or cloud.interval, plus the time that calls take.
func (w *world) checkCloud() {
	if !w.profile.Cloud {
		return
	}
	for end := time.Now().Add(latestCall + w.provider.delay); w.provider.busy() && time.Now().Before(end); {
		time.Sleep(time.Second)
	}
	bound := max(reconciler.MaxPause, w.provider.interval) + callTimeout + w.provider.delay + 3*time.Second
	var last *vipd
	for since := time.Now(); !w.failed(); time.Sleep(time.Second) {
		address, d := w.misdirected()
		if d == nil {
			if last != nil {
				w.upheld(invCloudConverges)
			}
			return
		}
		if d != last {
			last, since = d, time.Now()
		}
		if time.Since(since) > bound {
			w.judge(invCloudConverges, false).orFail("%s points at %q, and %s has held for %s without a fault", address, w.provider.target(address), d.host.name, bound)
		}
	}
}

// forgiveClaims resumes the hosts that have failed to claim, as their warning asks, and reports whether there was one.
func (w *world) forgiveClaims() bool {
	return w.profile.Cloud && slices.ContainsFunc(w.hosts, func(h *host) bool {
		return slices.ContainsFunc(h.parts(), func(part *host) bool {
			d := part.session()
			if d == nil || !d.agent.State().Risks.ServiceFailed {
				return false
			}
			d.setPaused(false, nil)
			return true
		})
	})
}
