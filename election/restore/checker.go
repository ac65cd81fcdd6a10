package restore

import (
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/rpc"
)

// Checker compares one group's log with those of the other members. It finds a log that has diverged (divergence.go),
// and notices when a restored one has caught up (catch_up.go). Its methods run on every host.
type Checker struct {
	group    *group.Group
	peers    *rpc.Peers
	marks    *Marks
	reporter waker
}

// NewChecker returns the checker of a group's log.
func NewChecker(g *group.Group, peers *rpc.Peers, marks *Marks, reporter waker) *Checker {
	return &Checker{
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

// Route registers the peer call that the leader answers.
func (c *Checker) Route(r *rpc.Router) { apiLog.Handle(r, c.answerLog) }
