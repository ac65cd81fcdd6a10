package hostfacts

import (
	"fmt"
	"io/fs"
	"net/netip"
	"regexp"
)

// This file finds the services whose configuration names a VIP as the address to listen on.

// NeedsVIP returns where a service is configured to listen on a VIP, unless this host may bind addresses that it lacks.
func (h Machine) NeedsVIP(service string) (where string, ip netip.Addr) {
	where, ip = h.listensOnFloating("etc/" + service)
	if where == "" || h.Sysctl(Family(ip)+"/ip_nonlocal_bind") == 1 {
		return "", netip.Addr{}
	}
	return where, ip
}

// Family returns the directory of an address's settings in /proc/sys/net.
func Family(ip netip.Addr) string {
	if ip.Is6() {
		return "ipv6"
	}
	return "ipv4"
}

// listensOnFloating looks for a VIP in a service's listen directives. It
// returns the position, as file:line, and the VIP.
func (h Machine) listensOnFloating(folder string) (where string, ip netip.Addr) {
	const largest = 1 << 20 // bytes; a larger file is not configuration
	_ = fs.WalkDir(h.Files, folder, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return nil //nolint:nilerr // most services have no such folder
		}
		// Stat comes before the read, which would block on a FIFO. Unlike entry, Stat follows links.
		if info, err := fs.Stat(h.Files, name); err != nil || !info.Mode().IsRegular() || info.Size() > largest {
			return nil //nolint:nilerr // a link to nowhere
		}
		var line int
		line, ip = h.LineWith(name, needsAddress)
		if line > 0 {
			where = fmt.Sprintf("/%s:%d", name, line)
			return fs.SkipAll
		}
		return nil
	})
	return where, ip
}

// needsAddress reports whether a line of configuration binds its address in a way that fails on a host without it.
func needsAddress(line string) bool {
	return listens.MatchString(line) && !bindsTransparently.MatchString(line)
}

// bindsTransparently matches HAProxy's option for an address that the host may lack, outside a comment.
var bindsTransparently = regexp.MustCompile(`^bind\s[^#]*\stransparent(\s|$)`)

// listens matches Listen (Apache), listen (nginx), bind (HAProxy, Redis), listen_addresses
// (PostgreSQL), ListenAddress (sshd) and the like.
var listens = regexp.MustCompile(`(?i)^\W*(listen|bind)`)

// StartsAtBoot reports whether a unit is enabled.
func (h Machine) StartsAtBoot(unit string) bool {
	links, _ := fs.Glob(h.Files, "etc/systemd/system/*.wants/"+unit) // a name that is no pattern matches nothing
	return len(links) > 0
}
