package hostreport

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/wait"
)

// This file says how slow a host's disk is. Real writes show that at once, but an idle member has none, so the probe of
// the data directory times its test write too.

const (
	// slowWrite is the time from which a write of the log is worth reporting.
	slowWrite = 200 * time.Millisecond
	// flushesPerWrite is how often bbolt flushes in one write: its pages, and then the page that points to them.
	flushesPerWrite = 2
	// electionWrites is how many writes a failover waits for: the term and the vote, on the successor and on a voter.
	// In a pair the successor makes as many alone.
	electionWrites = 4
)

// SlowDisk warns of a member whose writes, as [SlowWrite] returns them, would at least triple the time of a failover.
func SlowDisk(member string, write, detect time.Duration) []diag.Diagnostic {
	if write == 0 || electionWrites*write < 2*detect {
		return nil
	}
	return []diag.Diagnostic{diag.DiskSlow(member, write, detect+electionWrites*write)}
}

// SlowWrite returns the time of a write as reports have it: 0 for a fast one, and else rounded, so that a report does
// not change with every write.
func SlowWrite(took time.Duration) time.Duration {
	if took < slowWrite {
		return 0
	}
	return took.Round(100 * time.Millisecond)
}

// WriteTimer holds the result of the last test write. Its zero value says that the disk is fast.
type WriteTimer struct {
	write   atomic.Int64 // a time.Duration, from SlowWrite
	suspect atomic.Bool  // real writes have been slow since the last test

	flushing  atomic.Bool // a test write is under way
	suspended atomic.Bool // see [WriteTimer.Suspend]
}

// WriteTime returns how long a write of the log would take, as [SlowWrite] does.
func (t *WriteTimer) WriteTime() time.Duration { return time.Duration(t.write.Load()) }

// Suspect asks for a test write at the probe's next run.
func (t *WriteTimer) Suspect() { t.suspect.Store(true) }

// isDue reports whether the disk is slow or may be, and so is tested at each run.
func (t *WriteTimer) isDue() bool { return t.WriteTime() > 0 || t.suspect.Load() }

// Measure times flush, and returns its error. A slow flush is repeated, since a single delay says little.
func (t *WriteTimer) Measure(flush func() error) error {
	// The flag is cleared before the test, so that a suspicion that arises meanwhile causes another test.
	t.suspect.Store(false)
	// This flag is set before the other is read, so that Suspend either waits for a flush or prevents it.
	t.flushing.Store(true)
	defer t.flushing.Store(false)
	var write time.Duration
	for attempt := range 3 {
		if t.suspended.Load() {
			return nil // the last result stands
		}
		began := time.Now()
		if err := flush(); err != nil {
			t.write.Store(0)
			return err
		}
		took := SlowWrite(flushesPerWrite * time.Since(began))
		if attempt == 0 || took < write {
			write = took
		}
		if write == 0 || took > Interval/4 { // repetitions would make the probe overdue
			break
		}
	}
	t.write.Store(int64(write))
	return nil
}

// Suspend skips the test writes until resume is called, and waits for one that is under way, or until ctx is done. A
// flush would delay the execve(2) of `vipd restart`.
func (t *WriteTimer) Suspend(ctx context.Context) (resume func()) {
	t.suspended.Store(true)
	for t.flushing.Load() && wait.Sleep(ctx, time.Millisecond) {
	}
	return func() { t.suspended.Store(false) }
}
