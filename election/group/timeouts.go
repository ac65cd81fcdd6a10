package group

import (
	"time"

	"go.uber.org/zap"
)

// BriefTimeout limits a best-effort RPC or commit.
const BriefTimeout = time.Second

// CommitTimeout limits the wait for one log entry to commit.
const CommitTimeout = 10 * time.Second

// NearEnd returns how long before expiry a lease counts as ending. That is
// enough to reset all connections, yet less than a lease ever has left while
// peers respond: 0.2 T at 5 % packet loss (TestSteady).
func (g *Group) NearEnd() time.Duration { return min(g.Detect()/25, 20*time.Millisecond) }

// RaftCallTimeout returns how long one of Raft's own calls may take.
func RaftCallTimeout(detect time.Duration) time.Duration { return max(2*detect, 500*time.Millisecond) }

// CallTimeout is [RaftCallTimeout] for the present detection time.
func (g *Group) CallTimeout() time.Duration { return RaftCallTimeout(g.Protocol.RaftDetect()) }

// ApplyTimeouts passes new timeouts on to Raft and its transport.
func (g *Group) ApplyTimeouts() {
	g.Calls.SetTimeout(g.CallTimeout())
	if err := g.Protocol.SetRaftTimers(g.Raft); err != nil {
		g.Log.Error("cannot change Raft's timeouts; restart vipd", zap.Error(err))
	}
}
