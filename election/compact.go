package election

import (
	"context"
	"errors"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/wait"
)

// Raft takes a snapshot when the log has snapshotThreshold entries more than the last one covers, and then keeps
// trailingEntries for members that lag.
const (
	snapshotThreshold = 128
	trailingEntries   = 64
)

// compactAtStart takes the snapshot that is due when the node starts. Raft itself looks at the log only after it has run for
// two to four minutes. The log of a daemon that restarts more often would grow without limit, and each start reads all of it.
func (n *Node) compactAtStart(ctx context.Context) {
	covered, _ := n.group.View.Snapshot()
	due := covered + snapshotThreshold
	if n.group.View.LastIndex() < due || !n.group.Changed.Until(ctx, func() bool { return n.group.Raft.AppliedIndex() >= due }) {
		return
	}
	if !wait.Sleep(ctx, max(n.group.Detect(), applyDelay)) { // the leases of all groups come first
		return
	}
	n.group.AfterElections(ctx, func() {
		if err := n.group.Raft.Snapshot().Error(); err != nil && !errors.Is(err, raft.ErrRaftShutdown) {
			n.group.Log.Debug("the log is not shortened yet", zap.Error(err))
		}
	})
}
