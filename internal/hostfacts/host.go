// Package hostfacts judges what the settings of this host mean for its VIPs. Each of the [Facts] has one function, which
// the daemon, `vipd check` and `vipd doctor` all call, so they cannot disagree. It changes nothing, starts no process,
// and works in the daemon's sandbox.
package hostfacts

import (
	"context"
	"io/fs"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/services/systemd"
	"github.com/vipd/vipd/vip"
)

// Machine is this host. The interfaces and their addresses are those of the calling thread.
type Machine struct {
	Config  *config.Config        // of all groups
	Files   fs.FS                 // the host's file system, from its root
	Members map[netip.Addr]string // the names of the other hosts that can hold, by their node IPs; nil if unknown
	// FailedUnits returns the names of the services that have failed.
	FailedUnits func(context.Context) ([]string, error)

	vips     []vip.Address // of all groups
	inDaemon bool          // so a fact need not do work that can only lead to [Advice]
}

// Of returns the host that has these files and runs cfg.
func Of(cfg *config.Config, files fs.FS) Machine {
	return Machine{Config: cfg, Files: files, FailedUnits: systemd.Bus{}.FailedServices, vips: cfg.Floating()}
}

func (h Machine) name() string { return h.Config.Node.Name }

// Read returns the text of a file, and "" if it can't be read.
func (h Machine) Read(name string) string {
	text, _ := fs.ReadFile(h.Files, name) // a missing file is treated as empty
	return string(text)
}

// Sysctl returns a number from /proc/sys/net, and 0 if the kernel does not have it.
func (h Machine) Sysctl(name string) int {
	value, _ := strconv.Atoi(strings.TrimSpace(h.Read("proc/sys/net/" + name)))
	return value
}

// LinkSetting returns the effective value of a net.ipv4.conf setting for an
// interface: the maximum of its own and that of "all" (ip-sysctl).
func (h Machine) LinkSetting(link, name string) int {
	return max(h.Sysctl("ipv4/conf/all/"+name), h.Sysctl("ipv4/conf/"+link+"/"+name))
}

// LinkOf returns the name of the interface that has ip, or "".
func LinkOf(ip netip.Addr) string {
	// The error is dropped, since the check "configuration" of `vipd doctor` reports a missing address.
	found, _ := netstate.Addresses(0, 0, func(own netip.Addr) bool { return own == ip })
	for _, address := range found {
		if link, err := net.InterfaceByIndex(address.LinkIndex); err == nil {
			return link.Name
		}
	}
	return ""
}

// PrefixesOn returns the addresses of an interface.
func PrefixesOn(link net.Interface) []netip.Prefix {
	var found []netip.Prefix
	addresses, _ := link.Addrs() // the interface may just have been removed
	for _, a := range addresses {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			found = append(found, p)
		}
	}
	return found
}

// IsLoopback reports whether an interface is a loopback device.
func IsLoopback(link string) bool {
	l, err := net.InterfaceByName(link)
	return err == nil && l.Flags&net.FlagLoopback != 0
}

// LineWith finds the first line of a file that mentions a VIP and satisfies
// about. It returns the line number, counting from 1, and the VIP. The number
// is 0 if there is no such line.
func (h Machine) LineWith(file string, about func(line string) bool) (number int, ip netip.Addr) {
	for line := range strings.Lines(h.Read(file)) {
		number++
		line = strings.TrimSpace(line)
		if line == "" || strings.ContainsRune("#;!", rune(line[0])) || !about(line) {
			continue
		}
		for _, word := range strings.FieldsFunc(line, notInAddress) {
			if withPort, err := netip.ParseAddrPort(word); err == nil {
				word = withPort.Addr().String()
			}
			if ip, err := netip.ParseAddr(word); err == nil && h.IsVIP(ip) {
				return number, ip
			}
		}
	}
	return 0, netip.Addr{}
}

func notInAddress(r rune) bool { return !strings.ContainsRune("0123456789abcdefABCDEF.:", r) }

// IsVIP reports whether ip is a VIP.
func (h Machine) IsVIP(ip netip.Addr) bool {
	return slices.ContainsFunc(h.vips, func(a vip.Address) bool { return a.Prefix.Addr() == ip })
}
