package election

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/wait"
)

// eagerRounds is how often the connections are checked again soon after a start, since a peer may not run the group yet.
const eagerRounds = 5

// keepConnected keeps a connection to every other member open until ctx is done. Votes after a leader failure then need
// no handshakes, which would take most of the time of many groups. Each wait is randomized to spread the groups out.
func (n *Node) keepConnected(ctx context.Context) {
	between := func(least, most time.Duration) time.Duration { return least + rand.N(most-least) } //nolint:gosec // no secret
	pause := between(time.Second/2, 3*time.Second/2)
	if n.group.Resumed.Record != nil { // after `vipd restart`, the leases come first
		pause += time.Second
	}
	for again := eagerRounds; wait.Sleep(ctx, pause); {
		returned := n.host.port.NextReturn()
		servers := n.group.View.Configuration().Servers
		for _, s := range servers {
			if s.ID != n.group.Self && !lease.IsStored(s.ID) {
				n.group.Calls.Warm(s.Address)
				n.host.beat.Warm(s.ID, s.Address) //nolint:contextcheck // the connection belongs to the beat
			}
		}
		limit := between(5*time.Second, 15*time.Second)
		if again > 0 {
			again = again - 1
			limit = time.Second / 2
		}
		if n.awaitNewPeer(ctx, limit, servers, returned) {
			again = eagerRounds
		}
		pause = between(time.Second/2, 9*time.Second/10) // a peer that has run `vipd restart` needs the CPU for its leases first
	}
}

// awaitNewPeer reports whether the members come to differ from servers within limit, or one returns.
func (n *Node) awaitNewPeer(ctx context.Context, limit time.Duration, servers []raft.Server, returned <-chan struct{}) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for applied := n.applied.Next(); slices.Equal(servers, n.group.View.Configuration().Servers); applied = n.applied.Next() {
		select {
		case <-applied:
		case <-returned:
			return true
		case <-ctx.Done():
			return false
		}
	}
	return true
}
