//go:build kernels

package kernels

import (
	"fmt"
	"net/netip"
	"os"

	"github.com/vipd/vipd/test/lab"
)

// network is a way to connect the hosts and the client.
type network struct {
	link   string // the interface of the VIPs, on the client too
	vips   []netip.Addr
	relay  bool
	resets bool // the service's sockets are on the holder
	ipvs   bool // the hosts are directors, and the lab's balancer is the real server
	setUp  func(c *cluster)
}

var (
	vip4, vip6 = netip.MustParseAddr("10.11.12.200"), netip.MustParseAddr("fd00::200")
	both       = []netip.Addr{vip4, vip6}
)

var networks = map[string]network{
	"ethernet": {link: "eth0", vips: both, resets: true, setUp: onEach(nil)},
	"relay":    {link: "eth0", vips: both, resets: true, relay: true, setUp: onEach(nil)},
	"bond": {link: "bond0", vips: both, resets: true, relay: true, setUp: onEach(func(h *lab.Host) []string {
		return append([]string{"link add bond0 type bond mode active-backup", "link set eth0 down", "link set eth0 master bond0"}, moveAddress(h, "bond0")...)
	})},
	"vlan": {link: "eth0.7", vips: both, resets: true, relay: true, setUp: onEach(func(h *lab.Host) []string {
		return append([]string{"link add link eth0 name eth0.7 type vlan id 7"}, moveAddress(h, "eth0.7")...)
	})},
	"vrf":  {link: "eth0.8", vips: []netip.Addr{netip.MustParseAddr("10.11.13.200"), vip6}, resets: true, setUp: inVRF},
	"ipvs": {link: "eth0", vips: []netip.Addr{vip4}, ipvs: true, setUp: asDirectors},
}

// onEach runs commands of ip(8) on the hosts and the client, and gives each an IPv6 address.
func onEach(commands func(h *lab.Host) []string) func(c *cluster) {
	return func(c *cluster) {
		for _, h := range append([]*lab.Host{c.Client}, c.Hosts...) {
			var lines []string
			if commands != nil {
				lines = commands(h)
			}
			c.must(h.IP(append(lines, fmt.Sprintf("address add fd00::%d/64 dev %s nodad", h.Address.As4()[3], c.link))...))
		}
	}
}

func moveAddress(h *lab.Host, to string) []string {
	return []string{fmt.Sprintf("address del %s/24 dev eth0", h.Address), "link set " + to + " up", fmt.Sprintf("address add %s/24 dev %s", h.Address, to)}
}

// inVRF puts the VIPs on a VLAN in a VRF. Raft stays on eth0, outside the VRF.
func inVRF(c *cluster) {
	onEach(func(h *lab.Host) []string {
		lines := []string{"link add link eth0 name eth0.8 type vlan id 8"}
		if h != c.Client {
			c.sysctl(h, "ipv4/tcp_l3mdev_accept", "1")
			lines = append(lines, "link add blue up type vrf table 10", "link set eth0.8 master blue")
		}
		return append(lines, "link set eth0.8 up", fmt.Sprintf("address add 10.11.13.%d/24 dev eth0.8", h.Address.As4()[3]))
	})(c)
}

// asDirectors makes each host an IPVS director with direct routing to one real server.
func asDirectors(c *cluster) {
	c.sysctl(c.Balancer, "ipv4/conf/all/arp_ignore", "1")
	c.sysctl(c.Balancer, "ipv4/conf/all/arp_announce", "2")
	c.must(c.Balancer.IP("address add " + vip4.String() + "/32 dev lo"))
	c.serve(c.Balancer)
	for _, h := range c.Hosts {
		_, err := h.Run(c.t.Context(), "sh", "-ec", fmt.Sprintf("ipvsadm -A -t %[1]s:80 -s rr; ipvsadm -a -t %[1]s:80 -r %[2]s -g", vip4, c.Balancer.Address))
		c.must(err)
	}
}

func (c *cluster) sysctl(h *lab.Host, name, value string) {
	c.must(h.Within(func() error { return os.WriteFile("/proc/sys/net/"+name, []byte(value), 0) }))
}
