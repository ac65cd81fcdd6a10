package datadir

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/wait"
)

// This file tells the rest of the daemon how the disk of a [Store] is doing. A disk that cannot be written is in one
// state, whether it hangs, is full, is read-only or returns errors: a write has not completed yet. The member then only
// makes way as the leader, if others can write.
//
// Reading the state never waits for the disk, since it is needed most while a write hangs.

// health tracks a store's failed and hung writes.
type health struct {
	log       *zap.Logger
	changed   func(hangs bool)          // called at each change of condition, possibly inside a write
	watchdog  *watchdog                 // times the writes
	condition atomic.Pointer[Condition] // the watchdog's last result; nil at the start
	failed    wait.Broadcast            // see [Store.NextFailure]
	lacking   atomic.Pointer[string]    // why the leader's snapshot is not stored; nil if none is missing

	patience context.Context // ends with [Store.GiveUp]
	giveUp   context.CancelFunc

	probeMu sync.Mutex // guards probing, and orders the start of a probe with giveUp
	probing bool
	probes  sync.WaitGroup
}

// NewStore returns a store that logs write problems and reports them through
// Trouble. It calls changed whenever the disk's condition changes, with hangs
// set if a write is hung. changed may run inside a write, so it must not wait
// for one.
func NewStore(d Disk, detect time.Duration, log *zap.Logger, changed func(hangs bool)) *Store {
	h := &health{log: log, changed: changed}
	h.patience, h.giveUp = context.WithCancel(context.Background())
	h.watchdog = newWatchdog(hangLimit(detect), h.recordCondition)
	return &Store{Disk: d, health: h}
}

// Condition reports whether writes complete in time.
func (s *Store) Condition() Condition {
	if c := s.health.condition.Load(); c != nil {
		return *c
	}
	return Condition{}
}

// NextFailure returns a channel that is closed when a write next fails, or fails again. [Condition.Failure] is set by then.
func (s *Store) NextFailure() <-chan struct{} { return s.health.failed.Next() }

// Writes returns the write statistics. It does not wait for pending writes.
func (s *Store) Writes() Writes { return s.health.watchdog.writes() }

// Speed says how long writes take. It does not wait for pending writes.
func (s *Store) Speed() Speed { return s.health.watchdog.speed() }

// Late returns a channel that is signalled when writes have stalled for half of [Speed.Limit]. It supports one reader,
// which may also get a signal for a stall that has ended.
func (s *Store) Late() <-chan struct{} { return s.health.watchdog.late }

// Trouble lists the problems of the disk, the worst first.
func (s *Store) Trouble() []string {
	var trouble []string
	if c := s.Condition(); c.Trouble != "" {
		trouble = append(trouble, c.Trouble)
	}
	if lacking := s.health.lacking.Load(); lacking != nil {
		trouble = append(trouble, *lacking)
	}
	return trouble
}

// recordSnapshot records the result of storing the leader's snapshot.
func (h *health) recordSnapshot(err error) {
	if err == nil {
		h.lacking.Store(nil)
		return
	}
	// The first error stays. Each attempt names another path, and each new text of a member's trouble costs a log entry.
	lacking := "data directory: cannot store the leader's snapshot: " + err.Error()
	h.lacking.CompareAndSwap(nil, &lacking)
}

// recordCondition records and logs a change of condition reported by the watchdog.
func (h *health) recordCondition(c Condition) {
	if c.Failure == nil && h.patience.Err() != nil { // a write that was given up has not succeeded
		return
	}
	before := h.condition.Swap(&c)
	switch {
	case c.Failure != nil:
		h.log.Error("the data directory can't be written", zap.Error(c.Failure), zap.String("hint", Remedy(c.Failure)))
	case c.Hangs:
		events.DiskHangs.Error(h.log, zap.Duration("limit", h.watchdog.limit()))
	case before != nil && before.Failure != nil:
		h.log.Info("the data directory can be written again")
	case before != nil && before.Hangs:
		h.log.Warn("the hung write to the data directory has completed", zap.String("reason", c.Trouble))
	case c.Trouble == "":
		h.log.Info("writes to the data directory complete in time again")
	}
	h.changed(c.Hangs)
}
