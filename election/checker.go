package election

import (
	"github.com/vipd/vipd/election/internal/group"
	"github.com/vipd/vipd/election/internal/rpc"
)

// logChecker compares one group's log with those of the other members. It finds a log that has diverged (divergence.go),
// and notices when a restored one has caught up (catch_up.go). Its methods run on every host.
type logChecker struct {
	group    *group.Group
	peers    *rpc.Peers
	marks    *marks
	reporter waker
}

// newLogChecker returns the checker of a group's log.
func newLogChecker(g *group.Group, peers *rpc.Peers, marks *marks, reporter waker) *logChecker {
	return &logChecker{
		group:    g,
		peers:    peers,
		marks:    marks,
		reporter: reporter,
	}
}

// waker reports this host's state to the group.
type waker interface {
	// Wake says that the state may have changed. It does not block.
	Wake()
}

// route registers the peer call that the leader answers.
func (c *logChecker) route(r *rpc.Router) { apiLog.Handle(r, c.answerLog) }
