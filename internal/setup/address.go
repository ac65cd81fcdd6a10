package setup

import (
	"cmp"
	"net/netip"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/ownaddress"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/vip/route"
)

// nodeAddress chooses the address with which this host enters a cluster. peer is zero on the first host.
func (r Request) nodeAddress(vips []ownaddress.VIP, peer netip.AddrPort, n route.Network) (netip.AddrPort, error) {
	if n.Has(peer.Addr()) {
		return peer, invalid(diag.SetupBadFlag("the peer", peer.Addr().String(), "that is this host; run the command on the host that is to join"))
	}
	ip, port, err := parseAddress(r.Address)
	if err != nil {
		return peer, err
	}
	if !ip.IsValid() {
		switch found := ownaddress.Candidates(n, vips, peer.Addr()); {
		case len(found) == 0 && peer.IsValid():
			return peer, diag.SetupPeerUnreachable(peer.Addr().String(), "this host has no route to it").Err()
		case len(found) != 1:
			return peer, invalid(diag.SetupAddressAmbiguous(found))
		default:
			ip = found[0]
		}
	}
	if !n.Has(ip) {
		return peer, invalid(diag.SetupBadFlag("--address", r.Address, "this host does not have that IP; `ip -brief address` lists its addresses"))
	}
	if problem, remedy := config.BadNodeAddress(ip); problem != "" {
		return peer, invalid(diag.SetupBadFlag("--address", r.Address, problem+"; "+remedy))
	}
	return netip.AddrPortFrom(ip, cmp.Or(port, peer.Port(), peerPort)), nil
}

// AddressFor is the address with which a host that has its configuration already enters a cluster. peer is zero on the
// first host.
func (r Request) AddressFor(cfg *config.Config, peer netip.AddrPort, n route.Network) (netip.AddrPort, error) {
	address, err := r.nodeAddress(ownaddress.VIPsOf(cfg), peer, n)
	if err != nil || !cfg.NamesPort() {
		return address, err
	}
	address = netip.AddrPortFrom(address.Addr(), cfg.Node.Address.Port())
	return address, r.CheckAddress(address, "node.address has another port")
}

// CheckAddress refuses an --address other than own, the one that this host must have. why says what has decided that.
func (r Request) CheckAddress(own netip.AddrPort, why string) error {
	ip, port, err := parseAddress(r.Address)
	if err == nil && netip.AddrPortFrom(cmp.Or(ip, own.Addr()), cmp.Or(port, own.Port())) != own {
		return invalid(diag.SetupBadFlag("--address", r.Address, why+"; omit the flag to use "+own.String()))
	}
	return err
}
