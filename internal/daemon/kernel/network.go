package kernel

import (
	"context"
	"net"
	"net/netip"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

// This file passes the daemon's questions about the network on to the packages that answer them. The daemon asks only
// through its platform, so that the simulator can put its own network in the place of the real one.

// Routes returns the state of the group's routes and rules.
func (k *Linux) Routes() route.Status { return k.routes.Status() }

// Stations returns the machines that this host knows on the VIPs' networks, from a cache that any change of the
// interfaces voids.
func (k *Linux) Stations() ([]vip.Station, error) { return k.RecallStations(k.changes) }

// StaticRoutes lists the routes that vipd does not manage.
func (*Linux) StaticRoutes() ([]string, error) { return route.Static() }

// InSubnet is [vip.InSubnet].
func (*Linux) InSubnet(a vip.Address) bool { return vip.InSubnet(a) }

// Neighbours is [vip.Neighbours].
func (*Linux) Neighbours(link string) ([]string, error) { return vip.Neighbours(link) }

// Owners probes for other machines that answer for the VIPs. It logs when the probe cannot tell, because a proxy
// answers for every address.
func (k *Linux) Owners(questions int) ([]vip.Owner, error) {
	owners, proxied, err := k.Probe(questions)
	if len(proxied) > 0 && len(owners) == 0 {
		k.log.Warn("the network itself answers for the VIP, so vipd cannot tell whether another machine has it", zap.String("replies", lanwatch.OwnersText(proxied)))
	}
	return owners, err
}

// OwnersOf probes once for some of the VIPs.
func (*Linux) OwnersOf(some []vip.Address) ([]vip.Owner, error) {
	return vip.NewBinder(vip.Config{Addresses: some, Announce: true}).Owners(1)
}

// Contest is [vip.Contest].
func (*Linux) Contest(ctx context.Context, groups []vip.Config, node netip.Addr) ([]vip.Owner, error) {
	return vip.Contest(ctx, groups, node)
}

// Served is [vip.Served].
func (*Linux) Served(ctx context.Context, cfg vip.Config, ports []uint16) netip.AddrPort {
	return vip.Served(ctx, cfg, ports)
}

// Resolve is [vip.Resolve].
func (*Linux) Resolve(some []vip.Address, enough func([]vip.Owner) bool) ([]vip.Owner, error) {
	return vip.Resolve(some, enough)
}

// ResolvePeers is [vip.ResolvePeers].
func (*Linux) ResolvePeers(ctx context.Context, peers func() ([]netip.Addr, time.Duration)) error {
	return vip.ResolvePeers(ctx, peers)
}

// ProbeOnce is [health.Once].
func (*Linux) ProbeOnce(ctx context.Context, p health.Probe) error { return health.Once(ctx, p) }

// Probes returns the readiness probes of the machine.
func (*Linux) Probes(cfg *config.Config) []hostreport.Probe {
	return []hostreport.Probe{hostreport.DataDir(cfg.Node.Name, cfg.DataDir), hostreport.Descriptors(cfg.Node.Name)}
}

// OwnSubnet is [lanwatch.OwnSubnet].
func (*Linux) OwnSubnet(a vip.Address, isVIP func(netip.Addr) bool) bool {
	return lanwatch.OwnSubnet(a, isVIP)
}

// DialService connects to a TCP port as a client would.
func (*Linux) DialService(ctx context.Context, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

// Cloud returns the driver for the key cloud.
func (k *Linux) Cloud(t cloud.Target) cloud.Driver { return k.clouds(t) }
