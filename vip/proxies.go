package vip

import (
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/route/rtnl"
)

// Many clouds and some routers answer ARP for every address. Such a reply says nothing about the VIP, so a
// prober also asks for a few other addresses of the subnet, and ignores whoever claims most of those too.

const controlCount = 6

// proxies returns the MAC addresses that answer for most control addresses.
func (q *prober) proxies(own []string) (macs []string, err error) {
	s := *q.segment
	s.addrs = controlAddresses(q.subnet(), q.addrs)
	control := &prober{&s, q.conn}
	if err := control.send(); err != nil {
		return nil, err
	}
	claimed := make(map[string]int)
	for _, o := range control.collectReplies(own, time.Now().Add(probeTimeout)) {
		mac := string(o.MAC)
		if claimed[mac]++; claimed[mac] == max(2, (len(s.addrs)+1)/2) {
			macs = append(macs, mac)
		}
	}
	return macs, nil
}

// subnet returns the 256 addresses around the segment's first VIP, or this host's subnet if that is smaller.
func (q *prober) subnet() netip.Prefix {
	ip := q.addrs[0]
	subnet := netip.PrefixFrom(ip, ip.BitLen()-8)
	own, _ := rtnl.Addresses(0, q.index, nil) // none after an error
	for _, addr := range own {
		if p := prefixOf(addr); p.Contains(ip) && p.Bits() > subnet.Bits() && !p.IsSingleIP() {
			subnet = p
		}
	}
	return subnet.Masked()
}

// controlAddresses spreads them over a subnet, since the addresses of one machine are often adjacent. They
// are always the same, so that repeated probes do not take a machine for a proxy by chance.
func controlAddresses(subnet netip.Prefix, vips []netip.Addr) (controls []netip.Addr) {
	var hosts []netip.Addr
	for ip := subnet.Addr().Next(); subnet.Contains(ip.Next()); ip = ip.Next() {
		if !slices.Contains(vips, ip) {
			hosts = append(hosts, ip)
		}
	}
	for i, count := 0, min(controlCount, len(hosts)); i < count; i++ {
		controls = append(controls, hosts[(2*i+1)*len(hosts)/(2*count)])
	}
	return controls
}
