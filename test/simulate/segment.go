package simulate

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

// platform is the [daemon.Kernel], the [daemon.Segment] and the rest of the network of one session. The segment of the VIPs loses nothing.
type platform struct {
	calls
	daemon *vipd
}

func (h *host) mac() net.HardwareAddr {
	return net.HardwareAddr{2, 0, 0, 0, 0, h.settings.Node.Address.Addr().As4()[3]}
}

// Config returns the addresses that are behind the gate.
func (p platform) Config() vip.Config {
	cfg, w := p.daemon.settings.Load().VIP, p.host.world
	w.mu.Lock()
	defer w.mu.Unlock()
	cfg.Addresses = slices.DeleteFunc(slices.Clone(cfg.Addresses), func(a vip.Address) bool {
		return !slices.Contains(p.host.kernel.gated, a.Prefix.Addr().String())
	})
	return cfg
}

// Added returns all addresses, since the simulation binds them as one.
func (p platform) Added() []vip.Address { return p.Config().Addresses }

// SendAnnouncements tells the neighbours of this host, unless the gate drops the packets.
func (p platform) SendAnnouncements(some []vip.Address, _ bool) error {
	return p.do(func(k *kernel, now lease.Instant) error {
		if !k.isOpen(now) || p.host.isUnplugged() {
			return nil
		}
		if w := p.host.world; w.announced != p.host || k.announced == nil {
			w.announced, k.announced = p.host, make(map[string]time.Time)
		}
		for _, ip := range ips(some) {
			k.announced[ip] = time.Now()
		}
		return nil
	})
}

// silence returns the longest time for which the neighbours have not heard of one of the addresses.
func (k *kernel) silence(addresses []vip.Address) (longest time.Duration) {
	for _, ip := range ips(addresses) {
		if slices.Contains(k.gated, ip) {
			longest = max(longest, time.Since(k.announced[ip]))
		}
	}
	return longest
}

// OwnersOf is Owners, since a rival has all addresses or none.
func (p platform) OwnersOf(some []vip.Address) ([]vip.Owner, error) {
	owners, err := p.Owners(1)
	return slices.DeleteFunc(owners, func(o vip.Owner) bool { return !slices.Contains(ips(some), o.Addr.String()) }), err
}

// Adopt continues with the gate as it is.
func (p platform) Adopt(<-chan struct{}) error {
	return p.do(func(k *kernel, _ lease.Instant) error {
		k.armedBy = p.daemon
		return nil
	})
}

// Routes returns no state: the routes come and go with the address.
func (platform) Routes() route.Status { return route.Status{} }

// RelayUsage is zero: the simulation has no connections.
func (platform) RelayUsage() vip.RelayUsage { return vip.RelayUsage{} }

// StaticRoutes finds none.
func (platform) StaticRoutes() ([]string, error) { return nil, nil }

// AwaitLinkChange sees none.
func (platform) AwaitLinkChange(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// ResolvePeers has nothing to do: the network needs no address resolution.
func (platform) ResolvePeers(context.Context, func() ([]netip.Addr, time.Duration)) error { return nil }

// AwaitClaim hears none. The world itself notices two open gates.
func (platform) AwaitClaim(ctx context.Context) (vip.Owner, error) {
	<-ctx.Done()
	return vip.Owner{}, ctx.Err()
}

func (p platform) Stations() ([]vip.Station, error) {
	return []vip.Station{{Interface: "eth0", Carrier: true, MACs: []string{p.host.mac().String()}}}, nil
}

func (platform) InSubnet(vip.Address) bool { return true }

// Neighbours finds none, so a standby judges only a VIP that has answered before.
func (platform) Neighbours(string) ([]string, error) { return nil, nil }

// Resolve returns the other hosts that have the addresses behind an open gate.
func (p platform) Resolve(some []vip.Address, _ func([]vip.Owner) bool) (owners []vip.Owner, _ error) {
	w := p.host.world
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range w.hosts {
		k, now := &h.kernel, h.clock.now()
		for _, a := range some {
			if h != p.host && !h.offSegment.Load() && !p.host.offSegment.Load() && !h.isApartFrom(p.host) &&
				k.isOpen(now) && k.has(now) && slices.Contains(k.gated, a.Prefix.Addr().String()) {
				owners = append(owners, vip.Owner{Addr: a.Prefix.Addr(), Interface: a.Interface, MAC: h.mac()})
			}
		}
	}
	return owners, nil
}

// ProbeOnce tries the operator's [readyCheck] for a dry run. Every other probe fails.
func (p platform) ProbeOnce(_ context.Context, probe health.Probe) error {
	if _, isReadyCheck := probe.(health.File); isReadyCheck {
		return p.daemon.host.checkReady()
	}
	return errKernel
}

// WatchProbe must not run the probe, which would connect to the VIP on the real network. It sees no loss, since the
// invariants judge what the clients see.
func (platform) WatchProbe(ctx context.Context, _ health.Probe) health.Watched {
	<-ctx.Done()
	return health.Watched{Asked: 1}
}

// WatchClaimants sees no host.
func (platform) WatchClaimants(context.Context, netip.Addr) (vip.Claimants, error) {
	return vip.Claimants{}, nil
}

// Contest finds no rival, and Served no server: a world has one cluster, and no load balancer.
func (platform) Contest(context.Context, []vip.Config, netip.Addr) ([]vip.Owner, error) {
	return nil, nil
}

func (platform) Served(context.Context, vip.Config, []uint16) netip.AddrPort { return netip.AddrPort{} }

// announceInterval is the vip.announce_interval of all hosts.
const announceInterval = 5 * time.Second

// announceRate returns the vip.announce_rate of all hosts. Most packets then wait in the queue. Half of the slow worlds
// have the default, for which the time of a failover is promised.
func (w *world) announceRate() int {
	if w.profile.Slow && w.seed%2 == 1 {
		return 0
	}
	return 20
}
