package control

import (
	"context"
	"fmt"
	"sync"
	"time"

	"go.uber.org/zap"
)

// refusalPause is the least time between two log lines about refused orders of the same user.
const refusalPause = time.Minute

// othersAtOnce is how many questions of users without the right to order are answered at the same
// time.
const othersAtOnce = 2

// guard refuses orders of users without the right to order, and limits how many of their questions
// are answered at a time.
type guard struct {
	log   *zap.Logger
	turns chan struct{}

	mu   sync.Mutex
	told map[uint32]time.Time // when the log last named each user
}

func newGuard(log *zap.Logger) *guard {
	return &guard{log: log, turns: make(chan struct{}, othersAtOnce), told: make(map[uint32]time.Time)}
}

// await blocks until the client may ask its question. The caller must call over after the answer.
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

// admit returns why the client may not give the order of that path, nil if the client may.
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

// isNews reports whether the log has no line about that user within refusalPause. If so, it notes
// that the caller writes a line now.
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
