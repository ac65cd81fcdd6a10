//go:build integration

package lab

import (
	"fmt"
	"net/netip"
	"strings"
	"time"
)

// topology is a network on which two hosts serve a client. The lab's balancer is the router.
type topology struct {
	name        string
	route       string // the gateway of the hosts' default route; "" if they have none
	is6         bool
	peerLink    bool // vipd's hosts talk on eth1. VRRP stays on the clients' network, as is usual.
	cloud       bool // the VIP is on lo, and a load balancer sends the client to any host that answers
	secondLeg   bool // the group has a VIP on eth1 too, as a router has. The client and the peer link are on eth0.
	knowsNobody bool // the hosts learn of the client only by serving it
	isQuick     bool // it has the default detect
	wire        func(*arena)
}

var topologies = []topology{
	{name: "plain", route: "10.11.12.2"},
	{name: "no gateway"},
	{name: "pair is gateway", route: "10.11.12.20"},
	{name: "management", route: "10.0.0.2", peerLink: true, wire: (*arena).addManagementNetwork},
	{name: "crossover", route: "10.11.12.2", peerLink: true, wire: (*arena).addCrossover},
	{name: "crossover, no gateway", peerLink: true, knowsNobody: true, wire: (*arena).addCrossover},
	{name: "IPv6", route: "fd00::2", is6: true},
	{name: "anti-spoofing", route: "10.11.12.2", wire: (*arena).filterSpoofing},
	{name: "cloud", route: "10.11.12.2", cloud: true, wire: (*arena).answerAllARP},
	{name: "bridge with guests", route: "10.11.12.2", wire: (*arena).addGuests},
	{name: "two networks", route: "10.11.12.2", secondLeg: true, wire: (*arena).addManagementNetwork},
	{name: "default detect", route: "10.11.12.2", isQuick: true},
}

const secondVIP = "10.0.0.20"

// detect returns the detection time of both systems.
func (n topology) detect() time.Duration {
	if n.isQuick {
		return 500 * time.Millisecond
	}
	return time.Second
}

// phase is how long a fault lasts, and for how long the client is watched after the repair.
const phase = 6 * time.Second

// quietTime is for how long no client asks after a fault of a quiet service.
const quietTime = 4 * time.Second

// address returns one on the clients' network.
func (n topology) address(last byte) netip.Addr {
	if n.is6 {
		return netip.MustParseAddr(fmt.Sprintf("fd00::%d", last))
	}
	return netip.AddrFrom4([4]byte{10, 11, 12, last})
}

func (n topology) addressOf(h *Host) netip.Addr { return n.address(h.Address.As4()[3]) }

func (n topology) vip() netip.Addr { return n.address(20) }

func (n topology) vipLink() string {
	if n.cloud {
		return "lo"
	}
	return "eth0"
}

func peerLinkAddress(h *Host) string { return fmt.Sprintf("10.0.0.%d", h.Address.As4()[3]) }

// ifup configures eth0 as a network manager would. Only the router checks its IPv6 address for duplicates.
func (a *arena) ifup(h *Host) {
	address := a.addressOf(h).String() + "/24 dev eth0"
	switch {
	case a.is6 && h == a.Balancer:
		address = a.addressOf(h).String() + "/64 dev eth0"
	case a.is6:
		address = a.addressOf(h).String() + "/64 dev eth0 nodad"
	}
	lines := []string{"link set eth0 up", "addr replace " + address}
	if h != a.Client && h != a.Balancer {
		if !a.knowsNobody {
			lines = append(lines, neighbourLine(a.addressOf(a.Client), a.Client))
		}
		if a.route != "" {
			lines = append(lines, "route replace default via "+a.route)
		}
	}
	a.must(h.IP(lines...))
}

func (a *arena) ifdown(h *Host) {
	a.must(h.IP("addr flush dev eth0 to "+a.addressOf(h).String(), "link set eth0 down"))
}

func neighbourLine(ip netip.Addr, h *Host) string {
	return fmt.Sprintf("neigh replace %s lladdr %s dev eth0 nud permanent", ip, hexMAC(h.MAC()))
}

func (a *arena) onSwitch(lines ...string) {
	a.must(runWith(strings.Join(lines, "\n")+"\n", "ip", "-n", a.wires.ns.name, "-batch", "-"))
}

// drop makes a namespace drop the packets that match, until the result is called.
func (a *arena) drop(in *namespace, table, hook string, matches ...string) (repair func()) {
	nft := func(script string) { a.must(runWith(script+"\n", "ip", "netns", "exec", in.name, "nft", "-f", "-")) }
	nft(fmt.Sprintf("table %s {\nchain c {\ntype filter hook %s priority 0\n%s drop\n}\n}", table, hook, strings.Join(matches, " drop\n")))
	return func() { nft("delete table " + table) }
}

func (a *arena) addManagementNetwork() {
	a.onSwitch("link add br1 up type bridge")
	for _, h := range []*Host{a.holder, a.standby, a.Balancer} {
		a.onSwitch(fmt.Sprintf("link add m-%s up master br1 type veth peer name eth1 netns %s", h, h.ns.name))
		a.must(h.IP("link set eth1 up", "addr add "+peerLinkAddress(h)+"/24 dev eth1"))
	}
}

func (a *arena) addCrossover() {
	a.must(a.holder.IP("link add eth1 type veth peer name eth1 netns " + a.standby.ns.name))
	for _, h := range a.Hosts {
		a.must(h.IP("link set eth1 up", "addr add "+peerLinkAddress(h)+"/24 dev eth1"))
	}
}

// addGuests makes eth0 of each host a bridge with the cable and a guest, which the host knows. The guests live in the
// switch's namespace, where each answers only on its own interface.
func (a *arena) addGuests() {
	a.must(run("ip", "netns", "exec", a.wires.ns.name, "sysctl", "-q", "net.ipv4.conf.all.arp_ignore=1"))
	for i, h := range a.Hosts {
		guest := a.address(byte(101 + i))
		mac := fmt.Sprintf("02:00:00:00:01:%02d", i)
		a.must(h.IP("link set eth0 down", "addr flush dev eth0", "link set eth0 name cable",
			"link add eth0 address "+hexMAC(h.MAC())+" up type bridge", "link set cable master eth0 up",
			fmt.Sprintf("link add tap up master eth0 type veth peer name g-%s address %s netns %s", h, mac, a.wires.ns.name),
			fmt.Sprintf("neigh add %s lladdr %s dev eth0 nud permanent", guest, mac)))
		a.onSwitch(fmt.Sprintf("link set g-%s up", h), fmt.Sprintf("addr add %s/32 dev g-%s", guest, h),
			fmt.Sprintf("route add %s dev g-%s", a.addressOf(h), h))
	}
}

// filterSpoofing lets each host send ARP only from its own address and the VIP, as OpenStack does.
func (a *arena) filterSpoofing() {
	for _, h := range a.Hosts {
		a.drop(a.wires.ns, "bridge spoofing_"+h.Name, "forward", fmt.Sprintf("iifname %q arp saddr ip != { %s, %s }", h, h.Address, a.vip()))
	}
}

// answerAllARP has the router answer each request, and carry the packets between the hosts.
func (a *arena) answerAllARP() {
	a.drop(a.wires.ns, "bridge cloud", "forward", `ether type arp iifname != "balancer" oifname != "balancer"`)
	_, err := a.Balancer.Run(a.t.Context(), "sysctl", "-q", "net.ipv4.ip_forward=1", "net.ipv4.conf.eth0.proxy_arp_pvlan=1",
		"net.ipv4.neigh.eth0.proxy_delay=0", "net.ipv4.conf.all.send_redirects=0", "net.ipv4.conf.eth0.send_redirects=0")
	a.must(err)
}
