package daemon

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// network returns [Config.Network], or what stands in for it.
func (c *Config) network() lan.Network {
	if c.Network != nil {
		return c.Network
	}
	return platformNetwork{c}
}

// platformNetwork adapts the Platform and the Gateway of a caller that sets no Network. Its interfaces are always up.
type platformNetwork struct{ cfg *Config }

func (platformNetwork) Link(string) lan.Link {
	return lan.Link{Up: true, Carrier: true, Ethernet: true}
}

func (platformNetwork) Paths(netip.Addr) (uplink, toPeer string) { return "uplink", "uplink" }

func (n platformNetwork) Neighbours(string, bool) []lan.Neighbour {
	if n.cfg.Gateway == nil {
		return nil
	}
	return []lan.Neighbour{{Addr: netip.IPv4Unspecified(), Gateway: true}}
}

func (n platformNetwork) Ask(q lan.Question) (net.HardwareAddr, error) {
	switch {
	case !q.VIP && n.cfg.Gateway != nil && n.cfg.Gateway(context.Background()) == nil:
		return lan.Broadcast(), nil
	case !q.VIP, slices.Equal(q.To, lan.Nobody()): // OwnersOf ignores proxies by itself
		return nil, nil
	}
	owners, err := n.cfg.Platform.OwnersOf([]vip.Address{{Prefix: netip.PrefixFrom(q.Target, q.Target.BitLen()), Interface: q.Link}})
	for _, o := range owners {
		if q.Counts(o.MAC) {
			return o.MAC, nil
		}
	}
	return nil, err
}

func (platformNetwork) PortOf(string, net.HardwareAddr) lan.Port { return lan.Port{} }

func (platformNetwork) AwaitOffer(context.Context, string, []netip.Addr) (lan.Offer, net.HardwareAddr, error) {
	return lan.Offer{}, nil, errors.ErrUnsupported
}

func (platformNetwork) SendIntent(lan.Intent) error { return errors.ErrUnsupported }

func (platformNetwork) HearIntents(context.Context, string, bool, func(net.HardwareAddr)) error {
	return errors.ErrUnsupported
}

func (platformNetwork) Ping(lan.Ping) bool { return false }

func (platformNetwork) Listeners() []netstate.Listener { return nil }

func (platformNetwork) IgnoresClients(context.Context, lan.Clients) bool { return false }

func (platformNetwork) Knock(lan.Knock) lan.Reply { return lan.Unsent }

func (platformNetwork) AddressBeside(string, netip.Addr) netip.Addr { return netip.Addr{} }

func (platformNetwork) WatchClients(context.Context, lan.Visit) lan.Reception { return lan.NoClient }
