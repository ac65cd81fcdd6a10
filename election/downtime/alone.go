package downtime

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/wait"
)

// A host of a pair serves without its peer, whose estimate of the run's end is then as old as their last contact. So the
// holder notes on its disk that it still serves, and corrects the history when it returns.

const (
	keyServedAlone = "vipd/served-alone"
	aloneInterval  = 5 * time.Second
)

// loadServedAlone returns the run of the last note, whose Ended is the time of that note, or the zero Run.
func (w *Tracker) loadServedAlone() (noted Run) {
	text, _ := w.group.Data.Get([]byte(keyServedAlone))
	_ = json.Unmarshal(text, &noted) // usually there is none
	return noted
}

// NoteServedAlone runs until ctx is done. It may block on a hung disk.
func (w *Tracker) NoteServedAlone(ctx context.Context) {
	for wait.Sleep(ctx, wait.Coalesced(aloneInterval)) {
		changed := w.group.Changed.Next()
		silent, isPair := w.pair.Silence()
		if !isPair {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			continue
		}
		if silent < w.group.Detect() {
			continue
		}
		r, serves := w.currentRun()
		if !serves {
			continue
		}
		r.Ended = time.Now()
		text, _ := json.Marshal(r) // it has nothing that could fail
		if err := w.group.Data.TrySet([]byte(keyServedAlone), text); err != nil {
			w.group.Log.Debug("cannot record the time on disk", zap.Error(err))
		}
	}
}

func (w *Tracker) currentRun() (_ Run, serves bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.runs) == 0 {
		return Run{}, false
	}
	last := w.runs[len(w.runs)-1].Run
	return last, !last.Over()
}

// correctEstimate extends a run to the time that an earlier process has noted. It reports whether the leader has been
// told. The history may lack that run, and an outage may then lie between it and this host's previous one.
func (w *Tracker) correctEstimate(ctx context.Context, noted Run) bool {
	runs := w.storedLedger().Runs
	i := slices.IndexFunc(runs, func(r Run) bool {
		return r.Term == noted.Term && r.Number == noted.Number && r.ID == noted.ID
	})
	if i < 0 || w.group.Leader() == "" {
		return false
	}
	r := runs[i]
	if !r.Over() || r.Measured == cluster.Exact || !r.Ended.Before(noted.Ended) {
		return false
	}
	r.Ended = noted.Ended
	r.Measured = cluster.About
	return w.reportRun(ctx, r) == nil
}
