package datadir

import (
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/event"
)

// health records how the writes of a store ended, and whether a write hangs.
type health struct {
	log       *zap.Logger
	changed   func(hangs bool)
	watchdog  *watchdog
	condition atomic.Pointer[Condition] // nil at the start
	failure   atomic.Pointer[string]    // error of the last write; nil or empty after a success
	full      atomic.Bool               // see [Store.Full]
	onFull    func()                    // may be nil
	lost      chan error                // gets the error that makes the disk unreliable
}

// NewStore returns a store that logs problems of its writes and reports them as Trouble. The store
// calls changed whenever the condition of the disk changes. hangs says whether a write hangs.
// changed may run inside a write, so changed must not wait for a write.
func NewStore(d Disk, detect time.Duration, log *zap.Logger, changed func(hangs bool)) *Store {
	h := &health{log: log, changed: changed, lost: make(chan error, 1)}
	h.watchdog = newWatchdog(hangLimit(detect), h.notes)
	return &Store{Disk: d, health: h}
}

// Lost returns a channel that gets one error when a write has failed, unless the disk was only
// full. After that error the content of the files is certain only after they were opened and
// checked again.
func (s *Store) Lost() <-chan error { return s.health.lost }

// Condition returns the condition of the disk: whether writes come back.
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

// Writes counts the writes to the disk. It does not wait for a write.
func (s *Store) Writes() Writes { return s.health.watchdog.writes() }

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

// ended records and logs how a write ended.
func (h *health) ended(err error) {
	if err == nil && h.full.Load() {
		return // a term or a vote still fits where an entry does not
	}
	failure := ""
	if err != nil {
		failure = "data directory: " + err.Error()
	}
	before := h.failure.Swap(&failure)
	changed := before == nil && err != nil || before != nil && *before != failure
	switch {
	case changed && err != nil:
		h.log.Error("the data directory can't be written", zap.Error(err))
	case changed:
		h.log.Info("the data directory can be written again")
	}
}

// notes records and logs a change of condition that the watchdog has seen.
func (h *health) notes(c Condition) {
	before := h.condition.Swap(&c)
	switch {
	case c.Hangs:
		event.DiskHangs.Error(h.log, zap.Duration("limit", h.watchdog.limit))
	case before != nil && before.Hangs:
		h.log.Warn("the write to the data directory has come back", zap.String("reason", c.Trouble))
	case c.Trouble == "":
		h.log.Info("writes to the data directory come back in time again")
	}
	h.changed(c.Hangs)
}
