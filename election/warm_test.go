package election

import (
	"testing"
	"time"
)

func TestStandbysConnectSoonAfterAJoin(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 5, defaultDetect)
		time.Sleep(2 * time.Second)
		for _, from := range hosts {
			for _, to := range hosts {
				if from != to && !from.hasBatchLine(to) {
					t.Errorf("%s has no connection to %s", from.cfg.Name, to.cfg.Name)
				}
			}
		}
		haltAll(t, hosts)
	})
}

// hasBatchLine reports whether h has a connection for heartbeats, which follows one for Raft.
func (h *host) hasBatchLine(to *host) bool {
	return h.node.host.beat.Line(to.node.group.Self, to.node.group.Guard.LocalAddr()) != 0
}
