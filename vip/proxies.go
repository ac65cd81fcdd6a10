package vip

import (
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/route/rtnl"
)

// Many clouds and some routers answer ARP for every address. Such a reply says nothing about the VIP, so a
// prober also asks for a few other addresses of the subnet, and ignores whoever claims all of those that nobody else claims.

const controlCount = 6

// proxies returns the MAC addresses that answer for each control address that no other host answers for.
func (q *prober) proxies(own []string) (macs []string, err error) {
	subnet, local := q.subnet()
	s := *q.segment
	s.addrs = controlAddresses(subnet, slices.Concat(q.addrs, local))
	control := &prober{&s, q.conn}
	for range Questions { // with a lost reply, a proxy would pass for an owner
		if err := control.send(); err != nil {
			return nil, err
		}
	}
	return claimAll(control.collectReplies(own, time.Now().Add(probeTimeout)), s.addrs), nil
}

// claimAll returns the MAC addresses that claim most controls, if no control is left unclaimed.
func claimAll(replies []Owner, controls []netip.Addr) (macs []string) {
	for _, ip := range controls {
		if !slices.ContainsFunc(replies, func(o Owner) bool { return o.Addr == ip }) {
			return nil
		}
	}
	claimed := make(map[string]int)
	for _, o := range replies {
		mac := string(o.MAC)
		if claimed[mac]++; claimed[mac] == max(2, (len(controls)+1)/2) {
			macs = append(macs, mac)
		}
	}
	return macs
}

// subnet returns the 256 addresses around the segment's first VIP, or this host's subnet if that is smaller, and this
// host's addresses on the segment.
func (q *prober) subnet() (subnet netip.Prefix, local []netip.Addr) {
	ip := q.addrs[0]
	subnet = netip.PrefixFrom(ip, ip.BitLen()-8)
	own, _ := rtnl.Addresses(0, q.index, nil) // none after an error
	for _, addr := range own {
		p := prefixOf(addr)
		if local = append(local, p.Addr()); p.Contains(ip) && p.Bits() > subnet.Bits() && !p.IsSingleIP() {
			subnet = p
		}
	}
	return subnet.Masked(), local
}

// controlAddresses spreads them over a subnet, since the addresses of one machine are often adjacent. They
// are always the same, so that repeated probes do not take a machine for a proxy by chance. One machine may own all
// hosts of a very small subnet, so there the subnet's own address is a control too.
func controlAddresses(subnet netip.Prefix, except []netip.Addr) (controls []netip.Addr) {
	var hosts []netip.Addr
	for ip := subnet.Addr().Next(); subnet.Contains(ip.Next()); ip = ip.Next() {
		if !slices.Contains(except, ip) {
			hosts = append(hosts, ip)
		}
	}
	for i, count := 0, min(controlCount, len(hosts)); i < count; i++ {
		controls = append(controls, hosts[(2*i+1)*len(hosts)/(2*count)])
	}
	if len(hosts) > 0 && len(hosts) <= controlCount {
		controls = append(controls, subnet.Addr())
	}
	return controls
}
