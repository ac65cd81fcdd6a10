package election

import (
	"time"

	"go.uber.org/zap"
)

// briefTimeout limits a best-effort RPC or commit.
const briefTimeout = time.Second

// commitTimeout limits the wait for one log entry to commit.
const commitTimeout = 10 * time.Second

// nearEnd returns how long before expiry a lease counts as ending. That is
// enough to reset all connections, yet less than a lease ever has left while
// peers respond: 0.2 T at 5 % packet loss (TestSteady).
func (g *raftGroup) nearEnd() time.Duration { return min(g.detect()/25, 20*time.Millisecond) }

func rpcTimeout(detect time.Duration) time.Duration { return max(2*detect, 500*time.Millisecond) }

// applyTimeouts passes new timeouts on to Raft and its transport.
func (g *raftGroup) applyTimeouts() {
	g.calls.SetTimeout(rpcTimeout(g.protocol.RaftDetect()))
	if err := g.protocol.SetRaftTimers(g.raft); err != nil {
		g.log.Error("cannot change Raft's timeouts; restart vipd", zap.Error(err))
	}
}
