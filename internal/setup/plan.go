package setup

import (
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/daemon/ownaddress"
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
	var vips []ownaddress.VIP
	for _, v := range p.vips {
		vips = append(vips, ownaddress.VIP{IP: v.prefix.Addr(), Link: v.link})
	}
	p.node, err = r.nodeAddress(vips, peer, n)
	p.link, _ = interfaceWith(p.node.Addr(), n)
	return p, err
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
