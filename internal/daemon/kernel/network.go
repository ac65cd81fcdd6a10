package kernel

import (
	"net/netip"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

// This file passes the daemon's questions about the VIPs' network on to the packages that answer them. The daemon asks only
// through an interface, so that the simulator can put its own network in the place of the real one.

// Routes returns the state of the group's routes and rules.
func (k *Linux) Routes() route.Status { return k.routes.Status() }

// Stations returns the machines that this host knows on the VIPs' networks, from a cache that any change of the
// interfaces voids.
func (k *Linux) Stations() ([]vip.Station, error) { return k.RecallStations(k.changes) }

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

// Resolve is [vip.Resolve].
func (*Linux) Resolve(some []vip.Address, enough func([]vip.Owner) bool) ([]vip.Owner, error) {
	return vip.Resolve(some, enough)
}

// OwnSubnet is [lanwatch.OwnSubnet].
func (*Linux) OwnSubnet(a vip.Address, isVIP func(netip.Addr) bool) bool {
	return lanwatch.OwnSubnet(a, isVIP)
}
