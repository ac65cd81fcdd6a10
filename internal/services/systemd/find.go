package systemd

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/netstate"
)

// This file proposes a value for the key liveness when a host is set up: the address at which a unit serves its
// clients. It also names the resulting check.

var webServer = regexp.MustCompile(`^(apache2|caddy|haproxy|httpd|lighttpd|nginx|tomcat\d*|varnish)[@.]`)

// IsWebServer reports whether a unit has the name of a well-known web server or proxy.
func IsWebServer(unit string) bool { return webServer.MatchString(unit) }

// FindLiveness returns the key liveness for a running unit, or the zero value. Only a web server or proxy gets one, since
// another program, such as a database, may lose more by a kill than its clients gain.
func FindLiveness(unit string, listeners []netstate.Listener, vip netip.Addr) netip.AddrPort {
	var targets []netip.AddrPort
	for _, l := range listeners {
		if !l.UDP && l.Accepts(vip) {
			targets = append(targets, netip.AddrPortFrom(localAddress(l, vip), l.At.Port()))
		}
	}
	slices.SortFunc(targets, func(a, b netip.AddrPort) int { return int(a.Port()) - int(b.Port()) })
	for _, at := range targets {
		if slices.Contains([]uint16{80, 443, 8000, 8080, 8443}, at.Port()) {
			return at
		}
	}
	if IsWebServer(unit) && len(targets) > 0 {
		return targets[0]
	}
	return netip.AddrPort{}
}

// localAddress returns where each holder reaches its own l, which accepts clients at vip.
func localAddress(l netstate.Listener, vip netip.Addr) netip.Addr {
	switch {
	case !l.At.Addr().Unmap().IsUnspecified():
		return vip
	case vip.Is4():
		return netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	return netip.IPv6Loopback()
}

// LivenessCheckName returns the name of a unit's check. A host that joins reads the address from it, so it must not change.
func LivenessCheckName(unit string, at netip.AddrPort) string { return unit + "=" + at.String() }

// AddressIn returns the address in the [LivenessCheckName] of a unit among some names, or the zero value.
func AddressIn(names []string, unit string) (at netip.AddrPort) {
	for _, name := range names {
		if text, found := strings.CutPrefix(name, unit+"="); found {
			at, _ = netip.ParseAddrPort(text) // no other check's name has that sign
		}
	}
	return at
}
