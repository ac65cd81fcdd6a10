package simulate

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

var (
	gatewayAddress = netip.MustParseAddr("192.0.2.254")
	gatewayMAC     = net.HardwareAddr{2, 0, 0, 0, 2, 0}
)

// ethernet is the [lan.Network] of a daemon: one interface, with a gateway.
type ethernet struct{ *vipd }

// offer is a request with [lan.Question].Offer that has reached a host.
type offer struct {
	lan.Offer
	from net.HardwareAddr
	at   time.Time
}

func (e ethernet) Link(string) lan.Link {
	w := e.host.world
	w.mu.Lock()
	defer w.mu.Unlock()
	return lan.Link{Up: true, Carrier: !e.host.kernel.noCarrier, Ethernet: true}
}

func (ethernet) Paths(netip.Addr) (uplink, toPeer string) { return "eth0", "eth0" }

func (ethernet) Neighbours(string, bool) []lan.Neighbour {
	return []lan.Neighbour{{Addr: gatewayAddress, Gateway: true}}
}

func (e ethernet) Ask(q lan.Question) (net.HardwareAddr, error) {
	e.process.pass()
	defer e.process.pass()
	if q.Offer != nil && !e.host.isApartFrom(e.host.peer()) && !e.process.dead.Load() {
		e.host.peer().offers.Store(q.Target, offer{*q.Offer, e.host.mac(), time.Now()})
	}
	for _, mac := range e.owners(q.Target) {
		isAsked := q.To == nil || slices.Equal(q.To, mac) || e.host.world.network.intercepts()
		if isAsked && q.Counts(mac) {
			return mac, nil
		}
	}
	time.Sleep(lan.Timeout)
	return nil, nil
}

// owners returns the other machines that would answer for an address.
func (e ethernet) owners(ip netip.Addr) (macs []net.HardwareAddr) {
	if ip == gatewayAddress && e.host.reachesGateway() {
		return []net.HardwareAddr{gatewayMAC}
	}
	for _, part := range e.host.parts() {
		found, _ := platform{calls: calls{part, e.process}}.Resolve([]vip.Address{{Prefix: netip.PrefixFrom(ip, ip.BitLen())}}, nil)
		for _, o := range found {
			macs = append(macs, o.MAC)
		}
	}
	return macs
}

func (ethernet) PortOf(string, net.HardwareAddr) lan.Port { return lan.Port{} }

func (e ethernet) AwaitOffer(ctx context.Context, _ string, vips []netip.Addr) (lan.Offer, net.HardwareAddr, error) {
	for began := time.Now(); wait.Sleep(ctx, 2*lan.Timeout); {
		for _, ip := range vips {
			if last, ok := e.host.offers.Load(ip); ok && last.(offer).at.After(began) {
				return last.(offer).Offer, last.(offer).from, nil
			}
		}
	}
	return lan.Offer{}, nil, ctx.Err()
}

func (e ethernet) SendIntent(i lan.Intent) error {
	e.process.pass()
	peer := e.host.peer()
	if !e.host.isApartFrom(peer) && !e.process.dead.Load() && slices.Equal(i.To, peer.mac()) {
		peer.intents.Send()
	}
	return nil
}

func (e ethernet) HearIntents(ctx context.Context, _ string, _ bool, heard func(net.HardwareAddr)) error {
	for {
		select {
		case <-e.host.intents.Next():
			heard(e.host.peer().mac())
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (e ethernet) Ping(p lan.Ping) bool {
	e.process.pass()
	defer e.process.pass()
	isOwner := slices.ContainsFunc(e.owners(p.Target), func(mac net.HardwareAddr) bool { return slices.Equal(mac, p.To) })
	if isOwner && e.host.world.network.passesPings() {
		return true
	}
	time.Sleep(lan.Timeout)
	return false
}

// IgnoresClients has clients that connect all the time.
func (e ethernet) IgnoresClients(ctx context.Context, c lan.Clients) bool {
	return e.host.dropsIP() && wait.Sleep(ctx, c.Timeout) && e.host.dropsIP()
}

// timeOfDay returns the host's wall clock.
func (h *host) timeOfDay() time.Time {
	if h.machine() == h.machine().world.hosts[0] {
		return time.Now().Add(h.machine().world.profile.ClockLead)
	}
	return time.Now()
}

// hasSlowerClock reports whether another host's wall clock is ahead.
func (h *host) hasSlowerClock() bool {
	return slices.ContainsFunc(h.world.hosts, func(other *host) bool { return other.timeOfDay().After(h.timeOfDay()) })
}

// servesBlindly reports whether a host of a pair has not reached the gateway since before its gate opened, except in the
// last few seconds. The caller holds w.mu.
func (w *world) servesBlindly(d *vipd) bool {
	h := d.host
	if h.machine().world.pairing == nil {
		return false
	}
	lasts := func() bool { return time.Since(d.blind) < 4*time.Second+w.tolerance() }
	if !h.reachesGateway() && (lasts() || !h.kernel.isOpen(h.clock.now())) {
		d.blind = time.Now()
	}
	return lasts()
}
