package setup

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/vip/route"
)

const (
	peerPort  = 7600
	probePort = 761
)

// plan is the content of the configuration.
type plan struct {
	node         netip.AddrPort
	link         string // the interface of node
	vips         []vip
	services     []string
	liveness     map[string]netip.AddrPort // by unit
	loadBalancer bool
	witness      bool
	store, key   string // witness.url and witness.credentials_file
	pair         pair.Mode
	detect       time.Duration
}

type vip struct {
	prefix netip.Prefix
	link   string
}

// derive completes a request from the network. peer is zero on the first host.
func derive(r Request, peer netip.AddrPort, n route.Network) (p plan, err error) {
	if r.LoadBalancer && r.Interface != "" {
		return p, invalid(diag.SetupBadFlag("--interface", r.Interface,
			"omit it: behind a load balancer the VIP is on lo, and --address selects the network of the peers"))
	}
	p.loadBalancer = r.LoadBalancer
	p.witness = r.Witness
	p.store = r.Store
	p.pair = r.Pair
	p.detect = r.Detect
	for _, text := range r.VIPs {
		v, err := placeVIP(text, r, peer.Addr(), n)
		if err != nil {
			return p, err
		}
		p.vips = append(p.vips, v)
	}
	if _, own := interfaceWith(peer.Addr(), n); own {
		return p, invalid(diag.SetupBadFlag("the peer", peer.Addr().String(), "that is this host; run the command on the host that is to join"))
	}
	ip, port, err := parseAddress(r.Address)
	if err == nil && !ip.IsValid() {
		ip, err = p.nodeIP(peer.Addr(), n)
	}
	if err != nil {
		return p, err
	}
	link, own := interfaceWith(ip, n)
	if !own {
		return p, invalid(diag.SetupBadFlag("--address", r.Address, "this host does not have that IP; `ip -brief address` lists its addresses"))
	}
	p.node = netip.AddrPortFrom(ip, cmp.Or(port, peer.Port(), peerPort))
	p.link = link
	return p, nil
}

// placeVIP finds the interface of a VIP: the one whose subnet contains it.
func placeVIP(text string, r Request, peer netip.Addr, n route.Network) (v vip, err error) {
	if v.prefix, err = parseVIP(text); err != nil {
		return v, err
	}
	ip := v.prefix.Addr()
	if link, own := interfaceWith(ip, n); own {
		return v, invalid(diag.SetupVIPNotFloating(ip, "this host, on "+link))
	}
	if ip == peer {
		return v, invalid(diag.SetupVIPNotFloating(ip, "the peer"))
	}
	v.link = r.Interface
	if r.LoadBalancer {
		v.link = "lo"
	}
	var links []string
	for _, path := range n.PathsTo(ip) {
		if path.Gateway.IsValid() || path.To.Bits() == 0 {
			continue
		}
		if ip.Is4() && path.To.Bits() < 31 && (ip == path.To.Addr() || !path.To.Contains(ip.Next())) {
			return v, invalid(diag.SetupBadFlag("--vip", text, "that is the network or broadcast address of "+path.To.String()+"; choose a free host address"))
		}
		if v.prefix.Bits() < path.To.Bits() {
			return v, invalid(diag.SetupBadFlag("--vip", text,
				"that prefix is wider than the subnet "+path.To.String()+
					", so the holder would lose its route to the rest; omit the prefix length"))
		}
		links = appendNew(links, path.Interface)
	}
	switch {
	case v.link != "":
	case len(links) == 0:
		return v, invalid(diag.SetupVIPOffLink(ip))
	case len(links) > 1:
		return v, invalid(diag.SetupInterfaceAmbiguous(ip, links))
	default:
		v.link = links[0]
	}
	return v, nil
}

// nodeIP chooses the address at which the peers reach this host: the one that faces the peer or, on the
// first host, the VIPs. IPv4 is preferred.
func (p plan) nodeIP(peer netip.Addr, n route.Network) (netip.Addr, error) {
	var found []netip.Addr
	if peer.IsValid() {
		found = facing(peer, "", n)
		if len(found) == 0 {
			return peer, diag.SetupPeerUnreachable(peer.String(), "this host has no route to it").Err()
		}
	} else {
		found = p.facingVIPs(n)
	}
	if v4 := slices.DeleteFunc(slices.Clone(found), netip.Addr.Is6); len(v4) > 0 {
		found = v4
	}
	if len(found) != 1 {
		return netip.Addr{}, invalid(diag.SetupAddressAmbiguous(found))
	}
	return found[0], nil
}

func (p plan) facingVIPs(n route.Network) (found []netip.Addr) {
	for _, v := range p.vips {
		switch ip := v.prefix.Addr(); {
		case v.link != "lo":
			found = appendNew(found, facing(ip, v.link, n)...)
		case ip.Is4(): // the relay needs IPv4
			found = appendNew(found, facing(ip, "", n)...)
		}
	}
	if len(found) > 0 {
		return found
	}
	for _, a := range n.Addresses { // no route leads to the VIPs
		if a.Primary && slices.ContainsFunc(p.vips, func(v vip) bool { return v.link == a.Interface || v.link == "lo" }) {
			found = appendNew(found, a.Prefix.Addr())
		}
	}
	return found
}

// facing returns the primary addresses from which the routing table would reach target. If link is not
// "", only that interface counts.
func facing(target netip.Addr, link string, n route.Network) (found []netip.Addr) {
	for _, path := range n.PathsTo(target) {
		if link != "" && path.Interface != link {
			continue
		}
		var named, near, all []netip.Addr
		for _, a := range n.Addresses {
			switch ip := a.Prefix.Addr(); {
			case !a.Primary:
			case ip == path.Source:
				named = append(named, ip)
			case a.Interface != path.Interface || ip.Is4() != target.Is4():
			case a.Prefix.Contains(cmp.Or(path.Gateway, target)):
				near = append(near, ip)
			default:
				all = append(all, ip)
			}
		}
		for _, candidates := range [][]netip.Addr{named, near, all} {
			if len(candidates) > 0 {
				found = appendNew(found, candidates...)
				break
			}
		}
	}
	return found
}

// interfaceWith returns the interface that has ip.
func interfaceWith(ip netip.Addr, n route.Network) (name string, found bool) {
	for _, a := range n.Addresses {
		if a.Prefix.Addr() == ip {
			return a.Interface, true
		}
	}
	return "", false
}

func appendNew[T comparable](list []T, items ...T) []T {
	for _, item := range items {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}
