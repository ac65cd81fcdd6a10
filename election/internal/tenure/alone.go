package tenure

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/coalesce"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/wait"
)

// A host of a pair serves without its peer, whose estimate of the run's end is then as old as their last contact. So the
// holder notes on its disk that it still serves, and corrects the history when it returns.

const (
	keyServedAlone = "vipd/served-alone"
	aloneInterval  = 5 * time.Second
)

func (w *Tracker) loadServedAlone() (at time.Time) {
	text, _ := w.group.Data.Get([]byte(keyServedAlone))
	_ = at.UnmarshalText(text) // usually there is none
	return at
}

// NoteServedAlone runs until ctx is done. It may block on a hung disk.
func (w *Tracker) NoteServedAlone(ctx context.Context) {
	for wait.Sleep(ctx, coalesce.Wait(aloneInterval)) {
		silent, isPair := w.pair.Silence()
		if !isPair || silent < w.group.Detect() || !w.isServing() {
			continue
		}
		text, _ := time.Now().MarshalText() // the year has four digits
		if err := w.group.Data.Set([]byte(keyServedAlone), text); err != nil {
			w.group.Log.Debug("cannot record the time on disk", zap.Error(err))
		}
	}
}

func (w *Tracker) isServing() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.runs) > 0 && !w.runs[len(w.runs)-1].Over()
}

// correctEstimate extends this host's run to the time that an earlier process has noted. It reports whether the leader has
// been told.
func (w *Tracker) correctEstimate(ctx context.Context, served time.Time) bool {
	for _, r := range slices.Backward(w.storedLedger().Runs) {
		if r.Began.After(served) {
			continue
		}
		isEarly := r.Host == w.group.Name && r.Over() && r.Measured != cluster.Exact && r.Ended.Before(served)
		if !isEarly || w.group.Leader() == "" {
			return false
		}
		r.Ended = served
		r.Measured = cluster.About
		return w.reportRun(ctx, r) == nil
	}
	return false
}
