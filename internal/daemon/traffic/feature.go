package traffic

import (
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/hostreport"
)

// This file registers the relay with the daemon. With a relay, a standby tunnels the packets that a load balancer sends
// it for a VIP to the holder. The [RelayKeeper] is the daemon's part of that; the kernel moves the packets.

// Feature returns the keeper's loop, and what it adds to the status, the metrics and the failover readiness.
func (k RelayKeeper) Feature() feature.Feature {
	return feature.Feature{
		Name: "relay", Run: k.Run, Diagnose: k.Diagnostics,
		Describe: func(_ cluster.Status, status *control.Status) {
			if holder, known := k.Target(); known {
				status.VIP.RelaysTo = holder.String()
			}
		},
		Measure: func(_ cluster.Status, s *control.Scrape) { s.Relay = k.Settings().VIP.Relay != nil },
		Obstacles: func() []hostreport.Problem {
			c := k.Settings()
			// A standby learns the holder from keepalives through the tunnel. If it knows none, the tunnel is probably
			// blocked, and would be in a failover too.
			if _, relays := k.Target(); c.VIP.Relay != nil && !relays && !k.Node.Lease().Held {
				return feature.Doubt(c.Node.Name, "gets no relay packets through")
			}
			return nil
		},
	}
}
