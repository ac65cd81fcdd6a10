//go:build integration

package vip

import (
	"net"
	"net/netip"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// TestProbesLeaveATentativeAddressAlone asks for an address while its owner checks it for duplicates.
func TestProbesLeaveATentativeAddressAlone(t *testing.T) {
	cfg := testConfig(float6)
	ip := net.IP(netip.MustParseAddr(float6).AsSlice())
	for name, probe := range map[string]func(){
		"duplicate check": func() { _, _ = NewBinder(cfg).Owners(1) },
		"reachability":    func() { _, _ = Resolve(cfg.Addresses, func([]Owner) bool { return false }) },
	} {
		t.Run(name, func(t *testing.T) {
			a, router := neighbours(t)
			router.sysctl("ipv6/conf/eth0/accept_dad", "1")
			router.sysctl("ipv6/conf/eth0/dad_transmits", "100")
			router.in(func() {
				must(t, netlink.AddrAdd(router.link("eth0"), &netlink.Addr{IPNet: netlink.NewIPNet(ip)}))
			})
			a.in(func() {
				must(t, netlink.RouteAdd(&netlink.Route{LinkIndex: a.link("eth0").Attrs().Index, Gw: ip}))
				probe()
			})
			if flags := router.addressFlags(ip) & (unix.IFA_F_TENTATIVE | unix.IFA_F_DADFAILED); flags != unix.IFA_F_TENTATIVE {
				t.Errorf("the address has the flags %#x, want it still tentative", flags)
			}
		})
	}
}

func (h *host) addressFlags(ip net.IP) (flags int) {
	h.in(func() {
		all, err := netlink.AddrList(nil, unix.AF_INET6)
		must(h.t, err)
		for _, a := range all {
			if a.IP.Equal(ip) {
				flags = a.Flags
			}
		}
	})
	return flags
}
