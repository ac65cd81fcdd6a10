package doctor

import (
	"cmp"
	"errors"
	"io/fs"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/route/rtnl"
	"github.com/vipd/vipd/vip"
)

// peer is another host of the cluster.
type peer struct {
	name    string
	address netip.AddrPort
}

var (
	// errNotApplicable says that the configuration gives a check nothing to examine. The report omits it.
	errNotApplicable = errors.New("not applicable")

	errAlone    = errors.New("this host knows no other host yet")
	errNoDaemon = errors.New("only the daemon knows the other hosts, and it does not answer")
)

// peers lists the other members. A host in no cluster has the hosts of cluster.expect.
func (h *Host) peers() ([]peer, error) {
	var found []peer
	for _, m := range h.status.Cluster.Members {
		if address, err := netip.ParseAddrPort(m.Address); err == nil && !m.Self {
			found = append(found, peer{m.Name, address})
		}
	}
	if len(h.status.Cluster.Members) == 0 {
		for _, address := range h.cfg.Formation.Expect {
			if address != h.cfg.Node.Address {
				found = append(found, peer{address.String(), address})
			}
		}
	}
	switch {
	case len(found) > 0:
		return found, nil
	case h.statusErr != nil:
		return nil, errNoDaemon
	}
	return nil, errAlone
}

// read returns the text of a file, and "" if it can't be read.
func (h *Host) read(name string) string {
	text, _ := fs.ReadFile(h.files, name) // a missing file is treated as empty
	return string(text)
}

// sysctl returns a number from /proc/sys/net, and 0 if the kernel does not have it.
func (h *Host) sysctl(name string) int {
	value, _ := strconv.Atoi(strings.TrimSpace(h.read("proc/sys/net/" + name)))
	return value
}

// linkSetting returns the effective value of a net.ipv4.conf setting for an
// interface: the maximum of its own and that of "all" (ip-sysctl).
func (h *Host) linkSetting(link, name string) int {
	return max(h.sysctl("ipv4/conf/all/"+name), h.sysctl("ipv4/conf/"+link+"/"+name))
}

// runs reports whether a process with that name is running. The kernel
// truncates names to 15 bytes (proc_pid_comm(5)).
func (h *Host) runs(program string) bool {
	names, _ := fs.Glob(h.files, "proc/[0-9]*/comm") // the pattern is valid
	return slices.ContainsFunc(names, func(name string) bool {
		return strings.TrimSpace(h.read(name)) == program[:min(len(program), 15)]
	})
}

// linkOf returns the name of the interface that has ip, or "".
func linkOf(ip netip.Addr) string {
	found, _ := rtnl.Addresses(0, 0, func(own netip.Addr) bool { return own == ip }) // the check "configuration" reports a missing address
	for _, address := range found {
		if link, err := net.InterfaceByIndex(address.LinkIndex); err == nil {
			return link.Name
		}
	}
	return ""
}

func prefixesOn(link net.Interface) []netip.Prefix {
	var found []netip.Prefix
	addresses, _ := link.Addrs() // the interface may just have been removed
	for _, a := range addresses {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			found = append(found, p)
		}
	}
	return found
}

func isLoopback(link string) bool {
	l, err := net.InterfaceByName(link)
	return err == nil && l.Flags&net.FlagLoopback != 0
}

// lineWith finds the first line of a file that mentions a VIP and satisfies
// about. It returns the line number, counting from 1, and the VIP. The number
// is 0 if there is no such line.
func (h *Host) lineWith(file string, about func(line string) bool) (number int, ip netip.Addr) {
	for line := range strings.Lines(h.read(file)) {
		number++
		line = strings.TrimSpace(line)
		if line == "" || strings.ContainsRune("#;!", rune(line[0])) || !about(line) {
			continue
		}
		for _, word := range strings.FieldsFunc(line, notInAddress) {
			if withPort, err := netip.ParseAddrPort(word); err == nil {
				word = withPort.Addr().String()
			}
			if ip, err := netip.ParseAddr(word); err == nil && h.isVIP(ip) {
				return number, ip
			}
		}
	}
	return 0, netip.Addr{}
}

func notInAddress(r rune) bool { return !strings.ContainsRune("0123456789abcdefABCDEF.:", r) }

// isVIP reports whether ip is a VIP.
func (h *Host) isVIP(ip netip.Addr) bool {
	return slices.ContainsFunc(h.cfg.Floating(), func(a vip.Address) bool { return a.Prefix.Addr() == ip })
}

// detect returns the value of the cluster, or that of the file on a host in no cluster.
func (h *Host) detect() time.Duration {
	return cmp.Or(h.status.Cluster.Detect.Duration(), h.cfg.Detect)
}
