package main

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// unservedLimit is how long the client may be unserved while `vipd status --check` still says OK.
const unservedLimit = 5 * time.Second

// audit is one result of `vipd status --check`, from a time when the client had been unserved for more than
// unservedLimit. An OK violates the invariant.
type audit struct {
	At, Unserved time.Duration
	Host, Line   string
	OK           bool
}

// client is an ordinary TCP client on the VIP's segment. Unlike the prober, it depends on ARP and on the service.
type client struct {
	now    func() time.Duration
	served func(context.Context) bool    // makes one request
	check  func(context.Context) []audit // asks every host

	mu     sync.Mutex
	last   time.Duration // when a request last succeeded
	audits []audit
}

// run makes requests until ctx ends, and audits the hosts during long outages.
func (c *client) run(ctx context.Context) {
	c.last = c.now()
	var requests sync.WaitGroup
	defer requests.Wait()
	requests.Go(func() {
		for ; ctx.Err() == nil; lab.Pause(ctx, 100*time.Millisecond) {
			requests.Go(func() {
				if c.served(ctx) {
					c.mu.Lock()
					defer c.mu.Unlock()
					c.last = c.now()
				}
			})
		}
	})
	for ; ctx.Err() == nil; lab.Pause(ctx, 500*time.Millisecond) {
		c.audit(ctx)
	}
}

func (c *client) lastServed() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}

// audit discards its results if the outage ends meanwhile: an OK may then be true.
func (c *client) audit(ctx context.Context) {
	at, last := c.now(), c.lastServed()
	if at-last <= unservedLimit {
		return
	}
	results := c.check(ctx)
	if c.served(ctx) || c.lastServed() != last || ctx.Err() != nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range results {
		a.At, a.Unserved = at, at-last
		c.audits = append(c.audits, a)
	}
}

// startClient starts the client. stop ends it and returns its audits.
func (r *rig) startClient(ctx context.Context) (stop func() []audit) {
	ctx, cancel := context.WithCancel(ctx)
	c := &client{now: r.Prober.Now, served: r.served, check: r.checkAll}
	var running sync.WaitGroup
	running.Go(func() { c.run(ctx) })
	return func() []audit { cancel(); running.Wait(); return c.audits }
}

// served connects once, and gives up before the kernel would retransmit.
func (r *rig) served(ctx context.Context) bool {
	return r.Client.Within(func() error {
		conn, err := (&net.Dialer{Timeout: 500 * time.Millisecond}).DialContext(ctx, "tcp4", netip.AddrPortFrom(r.Floating, servicePort).String())
		if err != nil {
			return err
		}
		return conn.Close()
	}) == nil
}

// checkAll runs `vipd status --check` on all hosts. No answer in time is not OK, as for a monitoring system.
func (r *rig) checkAll(ctx context.Context) []audit {
	r.rebooting.RLock()
	defer r.rebooting.RUnlock()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	results := make([]audit, len(r.Hosts))
	var checks sync.WaitGroup
	for i, h := range r.Hosts {
		checks.Go(func() {
			got, err := h.Vipd(ctx, "status", "--check")
			results[i] = audit{Host: h.Name, Line: strings.TrimSpace(got.Stdout), OK: err == nil && got.Code == 0}
		})
	}
	checks.Wait()
	return results
}
