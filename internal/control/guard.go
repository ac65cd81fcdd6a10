package control

import (
	"context"
	"fmt"
	"sync"
	"time"

	"go.uber.org/zap"
)

// rejectionLogInterval is the minimum interval between log lines about one user's
// rejected commands.
const rejectionLogInterval = time.Minute

// maxUnprivilegedQueries is the maximum number of concurrent queries by unprivileged
// users.
const maxUnprivilegedQueries = 2

// accessGuard rejects commands from unprivileged users, and limits their concurrent
// queries.
type accessGuard struct {
	log   *zap.Logger
	slots chan struct{}

	mu         sync.Mutex
	lastLogged map[uint32]time.Time // when each user was last logged
}

func newAccessGuard(log *zap.Logger) *accessGuard {
	return &accessGuard{log: log, slots: make(chan struct{}, maxUnprivilegedQueries), lastLogged: make(map[uint32]time.Time)}
}

// await blocks until the client's query may run. The caller must call the
// returned function when it is done.
func (g *accessGuard) await(ctx context.Context) (over func(), err error) {
	if who, known := callerOf(ctx); known && isPrivileged(who) {
		return func() {}, nil
	}
	select {
	case g.slots <- struct{}{}:
		return func() { <-g.slots }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// authorize returns an error unless the client is privileged. path is the command,
// for the log.
func (g *accessGuard) authorize(ctx context.Context, path string) error {
	who, known := callerOf(ctx)
	if known && isPrivileged(who) {
		return nil
	}
	if g.shouldLog(who.Uid) {
		g.log.Warn("a command was refused: it requires root", append(callerFields(ctx), zap.String("order", path))...)
	}
	e := &Error{Message: "this command requires root, and your uid is unknown", Advice: "use sudo", Code: CodeFailed}
	if known {
		e.Message = fmt.Sprintf("this command requires root; you are uid %d", who.Uid)
	}
	return e
}

// shouldLog rate-limits logging: it returns true at most once per rejectionLogInterval for
// each user.
func (g *accessGuard) shouldLog(uid uint32) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	for u, at := range g.lastLogged {
		if now.Sub(at) >= rejectionLogInterval {
			delete(g.lastLogged, u)
		}
	}
	if _, told := g.lastLogged[uid]; told {
		return false
	}
	g.lastLogged[uid] = now
	return true
}
