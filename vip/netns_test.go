//go:build integration

package vip

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/testkit"
)

// host is a network namespace. It lives as long as the test.
type host struct {
	t     *testing.T
	ns    *os.File
	older bool // a kernel that does not know tcx
}

// onBothKernels runs a test on this kernel, and again as if this kernel were older than Linux 6.6.
func onBothKernels(t *testing.T, test func(t *testing.T, older bool)) {
	for _, older := range []bool{false, true} {
		t.Run(fmt.Sprintf("older=%t", older), func(t *testing.T) { test(t, older) })
	}
}

func newHost(t *testing.T) *host {
	t.Helper()
	if os.Getuid() != 0 {
		t.Fatal("needs root, for network namespaces and BPF: sudo go test -tags integration ./vip")
	}
	h := &host{t: t}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home := openNamespace(t)
	defer home.Close()
	defer enter(home)
	must(t, unix.Unshare(unix.CLONE_NEWNET))
	h.ns = openNamespace(t)
	t.Cleanup(func() { h.ns.Close() })
	h.in(func() { must(t, netlink.LinkSetUp(h.link("lo"))) })
	h.sysctl("ipv6/conf/default/accept_dad", "0") // or link-local addresses change a second later
	return h
}

// in runs f on the calling goroutine in the host's namespace.
func (h *host) in(f func()) {
	h.t.Helper()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home := openNamespace(h.t)
	defer home.Close()
	defer enter(home)
	enter(h.ns)
	f()
}

func openNamespace(t *testing.T) *os.File {
	t.Helper()
	f, err := os.Open("/proc/thread-self/ns/net")
	must(t, err)
	return f
}

// enter panics if it fails: the thread would go on in the wrong namespace.
func enter(ns *os.File) {
	if err := unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET); err != nil {
		panic(fmt.Sprintf("setns: %v", err))
	}
}

func (h *host) link(name string) netlink.Link {
	h.t.Helper()
	link, err := netlink.LinkByName(name)
	must(h.t, err)
	return link
}

// address puts an address on a link by hand, without duplicate address detection.
func (h *host) address(link, prefix string) {
	h.t.Helper()
	h.in(func() {
		p := netip.MustParsePrefix(prefix)
		must(h.t, netlink.AddrAdd(h.link(link), &netlink.Addr{
			IPNet: &net.IPNet{IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen())},
			Flags: unix.IFA_F_NODAD,
		}))
	})
	h.settle()
}

// sysctl sets a kernel parameter of the host, given as its path below net.
func (h *host) sysctl(path, value string) {
	h.t.Helper()
	h.in(func() { must(h.t, os.WriteFile("/proc/sys/net/"+path, []byte(value), 0o644)) })
}

// settle waits until the kernel accepts packets for every IPv6 address. Even without duplicate
// address detection, the kernel adds the local route of an address a moment after the address.
func (h *host) settle() {
	h.t.Helper()
	h.in(func() {
		testkit.Eventually(h.t, "all IPv6 addresses are local", func() bool {
			var routes []netlink.Route
			addrs, err := netlink.AddrList(nil, netlink.FAMILY_V6)
			if err == nil {
				routes, err = netlink.RouteListFiltered(netlink.FAMILY_V6, &netlink.Route{Table: unix.RT_TABLE_LOCAL}, netlink.RT_FILTER_TABLE)
			}
			if errors.Is(err, netlink.ErrDumpInterrupted) {
				return false
			}
			must(h.t, err)
			return !slices.ContainsFunc(addrs, func(addr netlink.Addr) bool {
				return !addr.IP.IsLinkLocalUnicast() && !slices.ContainsFunc(routes, func(r netlink.Route) bool { return r.Dst.IP.Equal(addr.IP) })
			})
		})
	})
}

// cable connects two hosts by a veth pair, named alike on both ends, and waits for the carrier.
func cable(a, b *host, name string) { cableAs(a, name, b, name) }

// cableAs is cable for links with different names.
func cableAs(a *host, nameA string, b *host, nameB string) {
	a.t.Helper()
	a.in(func() {
		must(a.t, netlink.LinkAdd(&netlink.Veth{
			Name: nameA, PeerName: nameB, PeerNamespace: netlink.NsFd(b.ns.Fd()),
		}))
	})
	for h, name := range map[*host]string{a: nameA, b: nameB} {
		h.in(func() { must(h.t, netlink.LinkSetUp(h.link(name))) })
	}
	a.in(func() {
		testkit.Eventually(a.t, "carrier on "+nameA, func() bool { return a.link(nameA).Attrs().OperState == netlink.OperUp })
	})
}

// The addresses of the tests. Host a has or had the floating addresses; host b is a neighbour.
const (
	addrA, addrB   = "192.0.2.1", "192.0.2.2"
	addrA6, addrB6 = "2001:db8::1", "2001:db8::2"
)

// neighbours are two hosts on a cable named eth0.
func neighbours(t *testing.T) (a, b *host) {
	t.Helper()
	a, b = newHost(t), newHost(t)
	cable(a, b, "eth0")
	for h, addrs := range map[*host][]string{a: {addrA + "/24", addrA6 + "/64"}, b: {addrB + "/24", addrB6 + "/64"}} {
		for _, addr := range addrs {
			h.address("eth0", addr)
		}
	}
	return a, b
}

// otherInstance is a second daemon on the host. The blank is for code that splits the name of a filter at blanks.
const otherInstance = "/run/vipd/the other.sock"

// tryArm arms a gate on the host, with the unit's capabilities. Call tryArm inside h.in.
func (h *host) tryArm(cfg Config) (g *Gate, err error) {
	err = withUnitCapabilities(func() error {
		if h.older {
			g, err = arm(cfg, zap.NewNop(), noTCX)
		} else {
			g, err = Arm(cfg, zap.NewExample())
		}
		return err
	})
	return g, err
}

// kernelHasTCX reports whether this kernel has tcx, and fails if that contradicts its version.
func kernelHasTCX(t *testing.T) bool {
	t.Helper()
	tcx, err := hasTCX()
	must(t, err)
	var major, minor int
	_, err = fmt.Sscanf(kernelRelease(), "%d.%d", &major, &minor)
	must(t, err)
	if !tcx && (major > 6 || major == 6 && minor >= 6) {
		t.Fatalf("tcx is not found on Linux %s", kernelRelease())
	}
	return tcx
}

// aboutTCX marks a test of code that does not run before Linux 6.6.
func aboutTCX(t *testing.T) {
	t.Helper()
	if !kernelHasTCX(t) {
		t.Skipf("vipd uses tc filters on Linux %s", kernelRelease())
	}
}

func noTCX() (bool, error) { return false, nil }

// arm arms a gate on the host and takes it down at the end of the test.
func (h *host) arm(cfg Config) *Gate {
	h.t.Helper()
	var f *Gate
	h.in(func() {
		var err error
		f, err = h.tryArm(cfg)
		must(h.t, err)
	})
	h.t.Cleanup(f.Close)
	return f
}

// clear is Clear on the host.
func (h *host) clear(cfg Config) (removed []netip.Addr) {
	h.t.Helper()
	h.in(func() {
		var err error
		removed, err = Clear(cfg)
		must(h.t, err)
	})
	return removed
}

// present lists the addresses of cfg that the host has.
func (h *host) present(cfg Config) (found []netlink.Addr) {
	h.t.Helper()
	h.in(func() {
		var err error
		found, err = present(addresses(cfg))
		must(h.t, err)
	})
	return found
}

func (h *host) bind(cfg Config) {
	h.t.Helper()
	h.in(func() { must(h.t, NewBinder(cfg).Bind(time.Minute)) })
	h.settle()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// check is f.Check on the host.
func (h *host) check(f *Gate) error {
	h.t.Helper()
	var err error
	h.in(func() { err = f.Check() })
	return err
}

// tun makes a link whose other end is a file: a packet written to the file comes in on the link.
func (h *host) tun(name string) *os.File {
	h.t.Helper()
	var tun *netlink.Tuntap
	h.in(func() {
		tun = &netlink.Tuntap{Name: name, Mode: netlink.TUNTAP_MODE_TUN, Queues: 1, Flags: netlink.TUNTAP_NO_PI}
		must(h.t, netlink.LinkAdd(tun))
		must(h.t, netlink.LinkSetUp(tun))
	})
	h.t.Cleanup(func() { tun.Fds[0].Close() })
	return tun.Fds[0]
}

// stale makes the kernel believe that addr is at a hardware address that nobody has.
func stale(link netlink.Link, addr string) error {
	return netlink.NeighSet(&netlink.Neigh{
		LinkIndex: link.Attrs().Index, State: netlink.NUD_STALE,
		IP: netip.MustParseAddr(addr).AsSlice(), HardwareAddr: net.HardwareAddr{2, 0, 0, 0, 0, 1},
	})
}

// neighbour is the hardware address at which the kernel believes addr to be.
func neighbour(t *testing.T, link netlink.Link, addr string) net.HardwareAddr {
	t.Helper()
	entries, err := netlink.NeighList(link.Attrs().Index, netlink.FAMILY_ALL)
	must(t, err)
	for _, entry := range entries {
		if entry.IP.Equal(netip.MustParseAddr(addr).AsSlice()) {
			return entry.HardwareAddr
		}
	}
	return nil
}
