package downtime

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/internal/wait"
)

// This file keeps the timestamp on disk that says when the group last had a holder, and in which term. It says nothing
// about earlier holders. So a host of a pair that removes the end of its log replaces it with the end of the last holder
// that is left, or the downtime before the removed holders would count as service.

// stampInterval is how often a member records on disk that there is a holder.
const stampInterval = time.Minute

// Stamp records on disk that there is a holder, periodically and when ctx is
// done. It is the only evidence left after all hosts were down.
func (w *Tracker) Stamp(ctx context.Context) {
	defer w.stampIfHeld()
	for wait.Sleep(ctx, stampInterval) {
		w.stampIfHeld()
	}
}

// stampIfHeld renews the timestamp if this process has just held, or heard the holder. The other estimates, the last
// timestamp and the start of this process, are recent after any restart, even if nobody has held for hours.
func (w *Tracker) stampIfHeld() {
	history := w.group.Machine.State().History
	until, accuracy := w.heldUntil(history)
	if !accuracy.Betters(cluster.About) || w.group.Now().Sub(until) > w.group.Detect() {
		return
	}
	if err := w.disk.Stamp(history.Last().Term); err != nil {
		w.group.Log.Debug("cannot record the time on disk", zap.Error(err))
	}
}

// keyStampCorrection is on this host's disk. It has the last [stampCorrection].
const keyStampCorrection = "vipd/stamp-correction"

// stampCorrection replaces one timestamp, and so lapses with the next. Its JSON is stored.
type stampCorrection struct {
	Stamp time.Time `json:"stamp"`
	// Instead is when the last holder that is left in the log has stopped serving; zero if that is unknown.
	Instead time.Time `json:"instead,omitzero"`
}

// CorrectStamp prepares a disk for the removal of some commands from its log, which then ends in term. The removed
// ledger still knows when the last run up to that term has ended.
func CorrectStamp(st *datadir.Store, term uint64, removed []cluster.Command) error {
	c := stampCorrection{Stamp: st.Stamped().Time}
	for _, r := range slices.Backward(LastWritten(removed).Runs) {
		if r.Term <= term {
			c.Instead = r.Ended
			break
		}
	}
	text, _ := json.Marshal(c) // it has nothing that could fail
	return st.Set([]byte(keyStampCorrection), text)
}

// LoadStamp reads the last timestamp from the disk, and applies its correction. Call it before the group starts, and
// after any call of [CorrectStamp].
func (w *Tracker) LoadStamp() {
	var c stampCorrection
	text, _ := w.disk.Get([]byte(keyStampCorrection))
	_ = json.Unmarshal(text, &c) // usually there is none
	stamp := w.disk.Stamped()
	if stamp.Time.Equal(c.Stamp) {
		stamp = datadir.Stamp{Time: c.Instead}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stamped = stamp
}

// stampedTerm returns the term of the holder that the timestamp from [Tracker.LoadStamp] is about, or 0 if that is unknown.
func (w *Tracker) stampedTerm() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.stamped.Term
}
