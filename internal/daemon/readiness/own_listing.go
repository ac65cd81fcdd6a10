package readiness

import (
	"net"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/drift"
)

// listingLifetime is how long a host's own listing is used. It also depends on the addresses of the host's
// interfaces, which may come and go without notice.
const listingLifetime = time.Minute

// ownListing caches the listing of one group on this host, which every report needs. Its method is safe for
// concurrent use.
type ownListing struct {
	mu      sync.Mutex
	cfg     *config.Config
	members drift.Host
	made    time.Time
	id      string
	listing storedListing
}

// get returns the listing of a group's configuration, and its ID.
func (o *ownListing) get(
	cfg *config.Config, hosts []cluster.MemberStatus, isVIP func(netip.Addr) bool,
) (string, storedListing) {
	members := peersOf(hosts)
	o.mu.Lock()
	defer o.mu.Unlock()
	if cfg == o.cfg && reflect.DeepEqual(members, o.members) && time.Since(o.made) < listingLifetime {
		return o.id, o.listing
	}
	o.cfg = cfg
	o.members = members
	o.made = time.Now()
	o.listing = newListing(cfg, members, isVIP)
	o.id = drift.ID(o.listing.encoded)
	return o.id, o.listing
}

// peersOf returns the names and the addresses that stand for the members in a setting.
func peersOf(hosts []cluster.MemberStatus) (members drift.Host) {
	for _, m := range hosts {
		address, _ := netip.ParseAddrPort(m.Address) // Raft dials it
		members.PeerNames = append(members.PeerNames, m.Name)
		members.PeerAddresses = append(members.PeerAddresses, address.Addr())
	}
	return members
}

// newListing lists one group's configuration on this host. members comes from [peersOf].
func newListing(cfg *config.Config, members drift.Host, isVIP func(netip.Addr) bool) storedListing {
	local := sync.OnceValue(interfaceAddresses) // few values have an address
	members.HasAddress = func(ip netip.Addr) bool {
		return ip == cfg.Node.Address.Addr() || ip.IsLoopback() || (!isVIP(ip) && slices.Contains(local(), ip))
	}
	listing := cfg.Shared(members)
	return storedListing{Listing: listing, encoded: listing.Encode()}
}

func interfaceAddresses() (all []netip.Addr) {
	addresses, _ := net.InterfaceAddrs() // none after an error
	for _, a := range addresses {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			all = append(all, prefix.Addr())
		}
	}
	return all
}
