package vip

import (
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/route/rtnl"
)

// Many clouds and some routers answer ARP for every address. Such a reply says nothing about the VIP, so a
// prober also asks for a few other addresses of the subnet, and ignores whoever claims all of those that nobody else claims.
//
// A switch with ARP suppression answers only for the addresses that it has learned, in the name of a host whose gate may be
// closed. So a host must also answer a request to its own MAC address, and must not answer one to another.

const controlCount = 6

// fromHosts returns the replies that a host has sent itself.
func (q *prober) fromHosts(replies []Owner, own []string) ([]Owner, error) {
	if len(replies) == 0 {
		return nil, nil
	}
	proxies, err := q.proxies(own)
	if err != nil {
		return nil, err
	}
	replies = slices.DeleteFunc(slices.Clone(replies), func(o Owner) bool { return slices.Contains(proxies, string(o.MAC)) })
	hosts, err := q.repeated(replies, own, func(o Owner) net.HardwareAddr { return o.MAC })
	// One such reply proves nothing, since with IPv6 it may be an announcement, or the reply to another host's probe.
	intercepted := hosts
	for i := 0; i < Questions && err == nil; i++ {
		intercepted, err = q.repeated(intercepted, own, func(Owner) net.HardwareAddr { return net.HardwareAddr("\x02vipd\x00") })
	}
	return slices.DeleteFunc(hosts, func(o Owner) bool { return o.isAmong(intercepted) }), err
}

// repeated returns the replies that come again if the request goes to one MAC address.
func (q *prober) repeated(replies []Owner, own []string, to func(Owner) net.HardwareAddr) ([]Owner, error) {
	if len(replies) == 0 {
		return nil, nil
	}
	for range Questions { // with a lost reply, an owner would pass for a proxy
		for _, o := range replies {
			if err := q.about([]netip.Addr{o.Addr}).send(to(o)); err != nil {
				return nil, err
			}
		}
	}
	again := q.collectReplies(own, time.Now().Add(probeTimeout))
	return slices.DeleteFunc(slices.Clone(replies), func(o Owner) bool { return !o.isAmong(again) }), nil
}

// about returns a prober for other addresses on the same socket.
func (q *prober) about(addrs []netip.Addr) *prober {
	s := *q.segment
	s.addrs = addrs
	return &prober{&s, q.conn}
}

// proxies returns the MAC addresses that answer for each control address that no other host answers for.
func (q *prober) proxies(own []string) (macs []string, err error) {
	subnet, local := q.subnet()
	control := q.about(controlAddresses(subnet, slices.Concat(q.addrs, local)))
	for range Questions { // with a lost reply, a proxy would pass for an owner
		if err := control.send(nil); err != nil {
			return nil, err
		}
	}
	return claimAll(control.collectReplies(own, time.Now().Add(probeTimeout)), control.addrs), nil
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
