package election

import (
	"context"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/wait"
)

// A member can be in a later term than its leader, and then cannot follow it: after a crash during a reservation, or if it
// has lost its vote while it went on alone. Raft would depose the leader. A holder instead has itself elected above that
// term while its lease goes on, as in `vipd restart`.

// passPeersAhead does that for each such member, until ctx is done.
func (n *Node) passPeersAhead(ctx context.Context) {
	g := n.group
	for {
		var ahead uint64
		select {
		case ahead = <-g.Guard.PeerAhead():
		case <-ctx.Done():
			return
		}
		term := g.Raft.CurrentTerm()
		// The member has just started, and the election may need its vote. So its quarantine is waited out.
		if ahead <= term || !wait.Sleep(ctx, g.Protocol.Bound()*6/5) {
			continue
		}
		holds := func() bool {
			l := n.Lease()
			return l.Held && l.Term == term
		}
		if !holds() {
			continue
		}
		if err := n.Mover.ArrangeOwn(ctx, ahead+1, n.casting.IsKept()); err != nil {
			g.Log.Debug("the term of a member that is ahead is not passed yet", zap.Error(err))
		} else if holds() {
			n.casting.RaiseTerm(ahead)
		}
	}
}
