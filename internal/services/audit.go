package services

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/wait"
)

// This file repeats the inspection of a group's units while the daemon runs, since their files can change without a
// reload. On the holder it also compares their sockets with the VIPs: a unit that listens only on localhost is active
// for systemd, and serves no client. The findings are warnings, and cause no failover.

const (
	// auditInterval is the time between two looks at the units' files and sockets.
	auditInterval = 30 * time.Second
	// recheckInterval replaces it while there is a warning, and while a service that has just started has no port.
	recheckInterval = 2 * time.Second
)

// Audit finds what the state of a group's units does not show: mistakes in their files, and on which ports they serve.
// The zero value is ready for use, and its methods are safe for concurrent use.
type Audit struct {
	mu sync.Mutex
	// warnings and ports are the results of the last look. They are replaced, and never modified.
	warnings []diag.Diagnostic
	ports    []uint16
}

// Subject is what an [Audit] examines.
type Subject struct {
	Items   []Service    // of the group
	Listed  []Service    // of all groups
	VIPs    []netip.Addr // at which clients should reach the items now; none on a standby
	Started time.Time    // a restart may change the sockets
	// Open has the addresses on which anything on the host listens. A change, as by a reload of a server, causes a new look.
	Open []netip.AddrPort
	// IsProbed says that the standbys test the service from outside, so that its sockets need no warning.
	IsProbed bool
}

func (s Subject) equal(o Subject) bool {
	sameRun := s.Started.Equal(o.Started) && s.IsProbed == o.IsProbed && slices.Equal(s.VIPs, o.VIPs) && slices.Equal(s.Open, o.Open)
	return sameRun && slices.EqualFunc(s.Listed, o.Listed, Service.Same) && slices.EqualFunc(s.Items, o.Items, Service.Same)
}

// Diagnostics returns the last findings.
func (a *Audit) Diagnostics() []diag.Diagnostic {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.warnings
}

// Ports returns the TCP ports on which the units accept clients at a VIP, sorted.
func (a *Audit) Ports() []uint16 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.ports
}

// Run examines the subject at intervals, and whenever it changes, until ctx is done.
func (a *Audit) Run(ctx context.Context, host Systemd, subject func() Subject) {
	var last Subject
	var changed, due time.Time
	for ctx.Err() == nil {
		if s := subject(); !s.equal(last) {
			last = s
			changed = time.Now()
			due = time.Time{}
		}
		if !time.Now().Before(due) {
			warnings, ports := examine(ctx, host, last)
			a.mu.Lock()
			a.warnings = warnings
			a.ports = ports
			a.mu.Unlock()
			due = time.Now().Add(auditInterval)
			if len(warnings) > 0 || (len(last.VIPs) > 0 && len(ports) == 0 && time.Since(changed) < auditInterval) {
				due = time.Now().Add(recheckInterval)
			}
		}
		select {
		case <-time.After(wait.Coalesced(time.Second)):
		case <-ctx.Done():
		}
	}
}

// examine returns the warnings about a subject, and its ports.
func examine(ctx context.Context, host Systemd, s Subject) (warnings []diag.Diagnostic, ports []uint16) {
	for _, item := range s.Items {
		found, err := Inspect(ctx, host, item, s.Listed)
		if d, _ := diag.Of(err); d.Code == diag.UnitUnsuitable { // the others keep this host from holding, which says so
			found = append(found, d)
		}
		warnings = append(warnings, found...)
	}
	unreached, ports := ExaminePorts(ctx, host, s)
	return append(warnings, unreached...), ports
}

// ExaminePorts returns [Audit.Ports], and a warning if clients reach no port.
func ExaminePorts(ctx context.Context, host Systemd, s Subject) (warnings []diag.Diagnostic, ports []uint16) {
	if len(s.VIPs) == 0 {
		return nil, nil
	}
	listeners, known := listenersOf(ctx, host, s.Items)
	reached := false
	for _, l := range listeners {
		reached = reached || slices.ContainsFunc(s.VIPs, l.Accepts)
		if !l.UDP && slices.ContainsFunc(s.VIPs, l.Accepts) {
			ports = append(ports, l.At.Port())
		}
	}
	if known && len(listeners) > 0 && !reached && !s.IsProbed {
		var at []string
		for _, l := range listeners {
			at = append(at, l.String())
		}
		warnings = append(warnings, diag.NotOnVIP(s.Items[len(s.Items)-1].Unit, s.VIPs[0], slices.Compact(slices.Sorted(slices.Values(at)))))
	}
	return warnings, slices.Compact(slices.Sorted(slices.Values(ports)))
}

// listenersOf returns the sockets of the items, and whether those are all. What an OCF agent starts has no unit.
func listenersOf(ctx context.Context, host Systemd, items []Service) (all []netstate.Listener, known bool) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	known = true
	for _, item := range items {
		if !item.IsUnit() {
			_, mounts := item.Mount(nil)
			known = known && mounts
			continue
		}
		found, complete, err := host.Listeners(ctx, item.Unit)
		all = append(all, found...)
		known = known && complete && err == nil
	}
	return all, known
}
