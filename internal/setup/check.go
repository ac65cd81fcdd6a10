package setup

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/services/sockets"
	"github.com/vipd/vipd/internal/wait"
)

// This file suggests a holder check, because systemd does not notice a service that hangs. The check is not written
// into the file: all hosts need the same, and only the operator knows which answer is a healthy one.

// portTimeout is how long a service that vipd has just started may take to open its port.
const portTimeout = 3 * time.Second

// findCheck looks at the services before they are stopped. The last one is nearest to the clients.
func (s *setup) findCheck(ctx context.Context) error {
	if s.Listeners == nil || s.Peer.IsValid() {
		return nil
	}
	for _, u := range slices.Backward(s.services) {
		found, _, _ := s.Listeners(ctx, u.name()) // without them there is no suggestion
		if s.check = checkFor(ctx, found, s.plan.vips[0].prefix.Addr(), passes); s.check != "" {
			break
		}
	}
	return nil
}

// suggestCheck first waits for the port of a service that has not run before.
func (s *setup) suggestCheck(ctx context.Context) {
	idle := s.Listeners != nil && !s.Peer.IsValid() && slices.ContainsFunc(s.services, func(u unit) bool { return !u.running() })
	for end := time.Now().Add(portTimeout); idle && s.check == "" && time.Now().Before(end) && wait.Sleep(ctx, portTimeout/30); {
		_ = s.findCheck(ctx) // it never fails
	}
	if s.check != "" {
		s.changes = append(s.changes,
			"to notice a service that hangs, add this to "+s.File+" on each host once all have joined, and run `vipd reload`:",
			checkLine(s.check))
	}
}

// checkLine is not indented, so that it can be pasted.
func checkLine(probe string) string {
	return "checks: [{name: service, " + probe + ", when: holder, fall: 3}]"
}

// checkFor returns the probe of a check as YAML, or "" if clients reach none of the TCP ports at vip. The kernel
// accepts connections for a process that hangs, so an HTTP request is better if it passes.
func checkFor(ctx context.Context, all []sockets.Listener, vip netip.Addr, passes func(context.Context, string) bool) string {
	var targets []netip.AddrPort
	for _, l := range all {
		if !l.UDP && l.Accepts(vip) {
			targets = append(targets, netip.AddrPortFrom(localAddress(l, vip), l.At.Port()))
		}
	}
	if len(targets) == 0 {
		return ""
	}
	slices.SortFunc(targets, func(a, b netip.AddrPort) int { return int(a.Port()) - int(b.Port()) })
	for _, at := range targets {
		// Other servers would log a request as an attack.
		if url := "http://" + at.String() + "/"; slices.Contains([]uint16{80, 8000, 8080}, at.Port()) && passes(ctx, url) {
			return fmt.Sprintf("http: {url: %q}", url)
		}
	}
	return fmt.Sprintf("tcp: %q", targets[0])
}

// localAddress returns where the holder itself reaches l, which accepts clients at vip.
func localAddress(l sockets.Listener, vip netip.Addr) netip.Addr {
	switch {
	case !l.At.Addr().Unmap().IsUnspecified():
		return vip
	case vip.Is4():
		return netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	return netip.IPv6Loopback()
}

// passes reports whether an HTTP check of url passes now.
func passes(ctx context.Context, url string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return health.Once(ctx, health.HTTP{URL: url}) == nil
}
