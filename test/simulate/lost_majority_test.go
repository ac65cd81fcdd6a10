package simulate

import (
	"testing"
	"time"
)

// The new hosts have the names and addresses of the lost ones, so that no fence can reach those any more.
func TestRecoveryNeedsConfirmationsIfHostsJoinBeforeTheFence(t *testing.T) {
	for name, agent := range map[string]bool{"hook": false, "agent": true} {
		t.Run(name, func(t *testing.T) {
			staged(t, Profile{Nodes: 3, Fenced: true, Agent: agent, Detect: time.Second}, invSettles, func(n *nemesis, _ *host) {
				n.failFencing(true)
				loseMajority(n)
				n.failFencing(false)
				if time.Sleep(20 * time.Second); n.serving(true) != nil {
					t.Error("the service has started without a fence or a confirmation")
				}
				n.settled()
			})
		})
	}
}
