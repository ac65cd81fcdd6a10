package netcheck

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/lan"
)

// Outside finds out for a standby whether a group's VIPs answer from outside, above ARP. [Reach] asks it for the status,
// and a pair for its takeover. It alone decides what is sent to the holder and how often: a firewall takes repeated
// attempts on a port that it has closed for a scan, and may ban the sender. It is safe for concurrent use.
type Outside struct {
	Ping func(lan.Ping) bool
	Once func(context.Context, health.Probe) error

	mu    sync.Mutex
	ports map[netip.Addr]attempts // on the one port of each VIP that is tried
}

// attempts are those on one port of the present holder.
type attempts struct {
	unanswered int       // in a row
	next       time.Time // until then, the result of the last one stands
}

const (
	// maxUnanswered attempts in a row may go unanswered at any rate. More follow at silentInterval, which stays below the
	// common limit of five in a minute.
	maxUnanswered  = 3
	silentInterval = 15 * time.Second
	// openInterval is the time between two SYNs that are answered, since a firewall may limit new connections too.
	openInterval = 10 * time.Second
	// slowFailure is how long a failed drill.probe must have taken to count as unanswered. A refusal comes at once.
	slowFailure = 500 * time.Millisecond
)

var errUnanswered = errors.New("its last attempts got no answer")

// Answers reports whether the holder answers an echo request, or else a SYN to p.Port. That must be a port on which the
// group's service listens, or [lan.Echo] if none is known. The server notices neither.
func (o *Outside) Answers(p lan.Ping) bool {
	echo := p
	echo.Port = lan.Echo
	if o.Ping(echo) {
		return true
	}
	if p.Port == lan.Echo {
		return false
	}
	if last := o.attemptsAt(p.Target); time.Now().Before(last.next) {
		return last.unanswered == 0
	}
	answered := o.Ping(p)
	o.note(p.Target, answered, openInterval)
	return answered
}

// Try runs drill.probe, which is aimed at a VIP.
func (o *Outside) Try(ctx context.Context, probe health.Probe, at netip.Addr) error {
	if last := o.attemptsAt(at); last.unanswered > 0 && time.Now().Before(last.next) {
		return errUnanswered
	}
	began := time.Now()
	err := o.Once(ctx, probe)
	o.note(at, err == nil || time.Since(began) < slowFailure, 0)
	return err
}

// Forget is called for a new holder, which has a firewall of its own.
func (o *Outside) Forget() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ports = nil
}

func (o *Outside) attemptsAt(ip netip.Addr) attempts {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.ports[ip]
}

// note records an attempt. An answer stands for a lifetime.
func (o *Outside) note(ip netip.Addr, answered bool, lifetime time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	last := attempts{unanswered: o.ports[ip].unanswered + 1}
	if answered {
		last = attempts{next: time.Now().Add(lifetime)}
	} else if last.unanswered >= maxUnanswered {
		last.next = time.Now().Add(silentInterval)
	}
	if o.ports == nil {
		o.ports = make(map[netip.Addr]attempts)
	}
	o.ports[ip] = last
}
