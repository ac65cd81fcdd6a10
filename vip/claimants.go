package vip

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
)

const (
	probeInterval = 10 * time.Millisecond // between probes
	maxClaimants  = 16                    // MAC addresses to remember
)

// Claimants is the result of repeatedly probing which hosts answer for an
// address.
type Claimants struct {
	// Hosts lists the distinct MAC addresses that replied, in order of their
	// first reply.
	Hosts []string
	// Together means split brain: several hosts replied to the same probe, twice
	// in a row. A single occurrence may just be a late reply.
	Together bool
}

// WatchClaimants probes for ip every 10 ms until ctx is done, as
// [Binder.Owners] does. This host must not have ip itself. A host with a closed
// gate does not reply. It fails if ip is behind a router or on an interface
// without neighbours.
func WatchClaimants(ctx context.Context, ip netip.Addr) (seen Claimants, err error) {
	q, err := proberFor(ip)
	if err != nil {
		return seen, err
	}
	defer q.conn.Close()
	shared := 0
	for ctx.Err() == nil {
		if err := q.send(nil); err != nil {
			return seen, fmt.Errorf("ask who has %s on %s: %w", ip, q.link, err)
		}
		var now []string
		deadline := time.Now().Add(probeInterval)
		for len(now) < maxClaimants {
			host := q.nextReply(nil, deadline)
			if host.MAC == nil {
				break
			}
			now = appendMAC(now, host.MAC.String())
		}
		for _, mac := range now {
			seen.Hosts = appendMAC(seen.Hosts, mac)
		}
		shared++
		if len(now) < 2 {
			shared = 0
		}
		seen.Together = seen.Together || shared > 1
	}
	return seen, nil
}

// appendMAC adds mac to hosts, unless it is a duplicate or the list is full.
func appendMAC(hosts []string, mac string) []string {
	if slices.Contains(hosts, mac) || len(hosts) == maxClaimants {
		return hosts
	}
	return append(hosts, mac)
}

// proberFor opens a probe for ip on the interface that routes to it.
func proberFor(ip netip.Addr) (*prober, error) {
	routes, err := netlink.RouteGet(ip.AsSlice())
	if err != nil {
		return nil, fmt.Errorf("look for the way to %s: %w", ip, explainNetlink(err))
	}
	if len(routes) == 0 || routes[0].Gw != nil {
		return nil, fmt.Errorf("a router stands between this host and %s", ip)
	}
	link, err := netlink.LinkByIndex(routes[0].LinkIndex)
	if err != nil {
		return nil, fmt.Errorf("look for the way to %s: %w", ip, explainNetlink(err))
	}
	name := link.Attrs().Name
	on, err := segments([]Address{{Prefix: netip.PrefixFrom(ip, ip.BitLen()), Interface: name}})
	if err != nil {
		return nil, err
	}
	if len(on) == 0 {
		return nil, fmt.Errorf("%s is on %s, which has no neighbours", ip, name)
	}
	return on[0].newProber()
}
