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
	covered, _ := n.group.view.Snapshot()
	due := covered + snapshotThreshold
	if n.group.view.LastIndex() < due || !n.group.changed.until(ctx, func() bool { return n.group.raft.AppliedIndex() >= due }) {
		return
	}
	if !wait.Sleep(ctx, max(n.group.detect(), applyDelay)) { // the leases of all groups come first
		return
	}
	n.group.afterElections(ctx, func() {
		if err := n.group.raft.Snapshot().Error(); err != nil && !errors.Is(err, raft.ErrRaftShutdown) {
			n.group.log.Debug("the log is not shortened yet", zap.Error(err))
		}
	})
}
