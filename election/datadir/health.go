package datadir

import (
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/events"
)

// This file tells the rest of the daemon how the disk of a [Store] is doing. It distinguishes three problems:
//
//   - A write hangs. It may still complete, so the member only makes way as the leader, if others can write.
//   - The disk is full. The files are intact, and the member goes on without new entries.
//   - A write has failed in any other way. The disk is lost: its content is unknown, and the daemon must exit.
//
// Reading the state never waits for the disk, since it is needed most while a write hangs.

// health tracks a store's write errors and hung writes.
type health struct {
	log       *zap.Logger
	changed   func(hangs bool)          // called at each change of condition, possibly inside a write
	watchdog  *watchdog                 // times the writes
	condition atomic.Pointer[Condition] // the watchdog's last result; nil at the start
	failure   atomic.Pointer[string]    // error of the last write; nil or empty after a success
	full      atomic.Bool               // the last attempt to extend the log failed for lack of space
	onFull    func()                    // called when full changes; may be nil
	lost      chan error                // receives the one error that makes the disk unreliable; buffered
}

// NewStore returns a store that logs write problems and reports them through
// Trouble. It calls changed whenever the disk's condition changes, with hangs
// set if a write is hung. changed may run inside a write, so it must not wait
// for one.
func NewStore(d Disk, detect time.Duration, log *zap.Logger, changed func(hangs bool)) *Store {
	h := &health{log: log, changed: changed, lost: make(chan error, 1)}
	h.watchdog = newWatchdog(hangLimit(detect), h.recordCondition)
	return &Store{Disk: d, health: h}
}

// Lost returns a channel that receives one error after a write has failed,
// unless the disk was merely full. The content of the files is then unknown
// until they are reopened and verified.
func (s *Store) Lost() <-chan error { return s.health.lost }

// Condition reports whether writes complete in time.
func (s *Store) Condition() Condition {
	if c := s.health.condition.Load(); c != nil {
		return *c
	}
	return Condition{}
}

// Full reports whether the last attempt to extend the log failed for lack of space.
func (s *Store) Full() bool { return s.health.full.Load() }

// OnFull sets a function that is called, inside a write, whenever Full changes. Call it before the first write.
func (s *Store) OnFull(changed func()) { s.health.onFull = changed }

// extended records the result of an attempt to extend the log, and returns err. h may be nil.
func (h *health) extended(err error) error {
	if full := err != nil && isFull(err); h != nil && h.full.Swap(full) != full && h.onFull != nil {
		h.onFull()
	}
	return err
}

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
	if failure := s.health.failure.Load(); failure != nil && *failure != "" {
		trouble = append(trouble, *failure)
	}
	return trouble
}

// recordWrite records and logs the result of a write.
func (h *health) recordWrite(err error) {
	if err == nil && h.full.Load() {
		return // a term or a vote still fits where an entry does not
	}
	failure := ""
	if err != nil {
		failure = "data directory: " + err.Error()
	}
	before := h.failure.Swap(&failure)
	changed := (before == nil && err != nil) || (before != nil && *before != failure)
	switch {
	case changed && err != nil:
		h.log.Error("the data directory can't be written", zap.Error(err))
	case changed:
		h.log.Info("the data directory can be written again")
	}
}

// recordCondition records and logs a change of condition reported by the watchdog.
func (h *health) recordCondition(c Condition) {
	before := h.condition.Swap(&c)
	switch {
	case c.Hangs:
		events.DiskHangs.Error(h.log, zap.Duration("limit", h.watchdog.limit()))
	case before != nil && before.Hangs:
		h.log.Warn("the hung write to the data directory has completed", zap.String("reason", c.Trouble))
	case c.Trouble == "":
		h.log.Info("writes to the data directory complete in time again")
	}
	h.changed(c.Hangs)
}
