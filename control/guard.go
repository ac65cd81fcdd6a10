package control

import (
	"context"
	"fmt"
	"sync"
	"time"

	"go.uber.org/zap"
)

// refusalPause is the minimum interval between log lines about one user's
// rejected commands.
const refusalPause = time.Minute

// othersAtOnce is the maximum number of concurrent queries by unprivileged
// users.
const othersAtOnce = 2

// guard rejects commands from unprivileged users, and limits their concurrent
// queries.
type guard struct {
	log   *zap.Logger
	turns chan struct{}

	mu   sync.Mutex
	told map[uint32]time.Time // when each user was last logged
}

func newGuard(log *zap.Logger) *guard {
	return &guard{log: log, turns: make(chan struct{}, othersAtOnce), told: make(map[uint32]time.Time)}
}

// await blocks until the client's query may run. The caller must call the
// returned function when it is done.
func (g *guard) await(ctx context.Context) (over func(), err error) {
	if who, known := askerOf(ctx); known && mayOrder(who) {
		return func() {}, nil
	}
	select {
	case g.turns <- struct{}{}:
		return func() { <-g.turns }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// admit returns an error unless the client is privileged. path is the command,
// for the log.
func (g *guard) admit(ctx context.Context, path string) error {
	who, known := askerOf(ctx)
	if known && mayOrder(who) {
		return nil
	}
	if g.isNews(who.Uid) {
		g.log.Warn("an order was refused: only root may give one", append(askerFields(ctx), zap.String("order", path))...)
	}
	e := &Error{Message: "this command requires root, and your uid is unknown", Advice: "use sudo", Code: CodeFailed}
	if known {
		e.Message = fmt.Sprintf("this command requires root; you are uid %d", who.Uid)
	}
	return e
}

// isNews rate-limits logging: it returns true at most once per refusalPause for
// each user.
func (g *guard) isNews(uid uint32) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	for u, at := range g.told {
		if now.Sub(at) >= refusalPause {
			delete(g.told, u)
		}
	}
	if _, told := g.told[uid]; told {
		return false
	}
	g.told[uid] = now
	return true
}
