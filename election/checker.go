package election

// logChecker compares one group's log with those of the other members. It finds a log that has diverged (divergence.go),
// and notices when a restored one has caught up (catch_up.go). Its methods run on every host.
type logChecker struct {
	group    *raftGroup
	peers    *peers
	marks    *marks
	reporter waker
}

// newLogChecker returns the checker of a group's log.
func newLogChecker(g *raftGroup, peers *peers, marks *marks, reporter waker) *logChecker {
	return &logChecker{
		group:    g,
		peers:    peers,
		marks:    marks,
		reporter: reporter,
	}
}

// waker reports this host's state to the group.
type waker interface {
	// wake says that the state may have changed. It does not block.
	wake()
}

// route registers the peer call that the leader answers.
func (c *logChecker) route(r *router) { apiLog.handle(r, c.answerLog) }
