package election

import (
	"context"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// SetDetect changes detect for the whole cluster, while the holders keep their leases. It blocks until this host uses the
// new value. If ctx ends first, the change continues. The old value cancels a change that is in progress.
func (n *Node) SetDetect(ctx context.Context, detect time.Duration) error {
	return n.host.timing.SetDetect(ctx, detect)
}

// Detect returns the detect that this host uses now. During a change it lies between the old and the new value.
func (n *Node) Detect() time.Duration { return n.group.Detect() }

// Timing returns the cluster's detect as far as this host knows. It is zero on a host without a cluster.
func (n *Node) Timing() cluster.Timing { return n.host.shared.LatestTiming() }
