package relay

import (
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/daemon/internal/feature"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/readiness"
)

// Feature returns the keeper's loop and its reports.
func (k Keeper) Feature() feature.Feature {
	return feature.Feature{
		Name: "relay", Run: k.Run, Diagnose: k.Diagnostics,
		Describe: func(_ cluster.Status, status *control.Status) {
			if holder, known := k.Target(); known {
				status.VIP.RelaysTo = holder.String()
			}
		},
		Measure: func(_ cluster.Status, s *control.Scrape) { s.Relay = k.Settings().VIP.Relay != nil },
		Obstacles: func() []readiness.Problem {
			c := k.Settings()
			if _, relays := k.Target(); c.VIP.Relay != nil && !relays && !k.Node.Lease().Held {
				return feature.Doubt(c.Node.Name, "gets no relay packets through")
			}
			return nil
		},
	}
}
