package vip

import (
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/vip/lan"
)

// Many clouds and some routers answer ARP for every address. Such a reply says nothing about the VIP, so a
// prober also asks for a few other addresses of the subnet, and ignores whoever claims all of those that nobody else claims.
//
// A switch with ARP suppression answers only for the addresses that it has learned. So a host must also answer a request to
// its own MAC address, and pass [lan.IsIntercepted].

const controlCount = 6

// fromHosts returns the replies that a host has sent itself. It examines each MAC address once.
func (q *prober) fromHosts(replies []Owner, own []string) (hosts []Owner, err error) {
	isHost := make(map[string]bool)
	for _, o := range replies {
		mac := string(o.MAC)
		if _, examined := isHost[mac]; !examined {
			isHost[mac], err = q.isFromHost(o, own)
			if err != nil {
				return nil, err
			}
		}
		if isHost[mac] {
			hosts = append(hosts, o)
		}
	}
	return hosts, nil
}

func (q *prober) isFromHost(o Owner, own []string) (bool, error) {
	proxy, err := q.isProxy(o.MAC, own)
	if proxy || err != nil {
		return false, err
	}
	one := q.about(o.Addr)
	direct, err := one.askUntilAnswered(o.MAC, own, Questions) // with a lost reply, an owner would pass for a proxy
	if err != nil || !o.isAmong(direct) {
		return false, err
	}
	intercepted, err := lan.IsIntercepted(func(to net.HardwareAddr) (bool, error) {
		replies, err := one.askUntilAnswered(to, own, 1)
		return o.isAmong(replies), err
	})
	return !intercepted, err
}

// followTime is how long a prober waits for further replies after the first.
const followTime = 10 * time.Millisecond

// askUntilAnswered returns the replies to the first of some requests that gets any.
func (q *prober) askUntilAnswered(to net.HardwareAddr, own []string, requests int) ([]Owner, error) {
	for range requests {
		if err := q.send(to); err != nil {
			return nil, err
		}
		first := q.nextReply(own, time.Now().Add(lan.Timeout))
		if first.MAC == nil {
			continue
		}
		replies := q.collectReplies(own, time.Now().Add(followTime))
		if !first.isAmong(replies) {
			replies = append(replies, first)
		}
		return replies, nil
	}
	return nil, nil
}

// about returns a prober for one address on the same socket.
func (q *prober) about(ip netip.Addr) *prober {
	s := *q.segment
	s.addrs = []netip.Addr{ip}
	other := *q
	other.segment = &s
	return &other
}

// isProxy reports whether mac answers for each control address that no other host answers for. It stops at the first
// that nobody claims.
func (q *prober) isProxy(mac net.HardwareAddr, own []string) (bool, error) {
	subnet, local := q.subnet()
	controls := controlAddresses(subnet, slices.Concat(q.addrs, local))
	var replies []Owner
	for _, ip := range controls {
		claims, err := q.about(ip).askForControl(mac, own)
		if len(claims) == 0 {
			return false, err
		}
		replies = append(replies, claims...)
	}
	return slices.Contains(claimAll(replies, controls), string(mac)), nil
}

// askForControl asks twice, since with a lost reply a proxy would pass for an owner. A control may be another machine's
// address, so a request without a sender goes only to mac.
func (q *prober) askForControl(mac net.HardwareAddr, own []string) ([]Owner, error) {
	if !q.source.IsValid() {
		return q.askUntilAnswered(mac, own, 2)
	}
	ordinary := *q
	ordinary.anonymous = false
	claims, err := ordinary.askUntilAnswered(nil, own, 1)
	if len(claims) > 0 || err != nil {
		return claims, err
	}
	return q.askUntilAnswered(mac, own, 1)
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
		claimed[mac]++
		if claimed[mac] == max(2, (len(controls)+1)/2) {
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
	own, _ := netstate.Addresses(0, q.index, nil) // none after an error
	for _, addr := range own {
		p := prefixOf(addr)
		local = append(local, p.Addr())
		if p.Contains(ip) && p.Bits() > subnet.Bits() && !p.IsSingleIP() {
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
	count := min(controlCount, len(hosts))
	for i := range count {
		controls = append(controls, hosts[(2*i+1)*len(hosts)/(2*count)])
	}
	if len(hosts) > 0 && len(hosts) <= controlCount {
		controls = append(controls, subnet.Addr())
	}
	return controls
}
