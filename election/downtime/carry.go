package downtime

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
)

// A run whose end no leader has got would be lost with this process, and the other hosts could only estimate it. This
// file keeps it for the next process: on disk, and in the record of `vipd restart`.

// keyLastRun is on this host's disk. It has the last run whose end no leader could record.
const keyLastRun = "vipd/last-run"

// saveOverdueRun keeps the end of the last run on disk once its report is overdue, which after a lost lease is at once.
// The other hosts could only estimate it.
func (w *Tracker) saveOverdueRun() {
	var last ownRun
	w.mu.Lock()
	if n := len(w.runs); n > 0 {
		last = w.runs[n-1]
	}
	w.mu.Unlock()
	if last.Over() && last.reportedIn == 0 &&
		(last.Reason == "" || time.Since(last.Ended) >= 2*measureDelay+w.group.Detect()) {
		w.SaveRun(last.Run)
	}
}

// saveLastRun keeps the end of the last run for the next start, if the log lacks it.
func (w *Tracker) saveLastRun() {
	unreported := w.UnreportedRuns(w.group.Raft.CurrentTerm(), false)
	if len(unreported) > 0 && unreported[len(unreported)-1].Over() {
		w.SaveRun(unreported[len(unreported)-1])
	}
}

// SaveRun replaces the run on disk, and erases it for the zero Run. It does not wait for a hung disk.
func (w *Tracker) SaveRun(r Run) {
	w.mu.Lock()
	known := w.saved == r
	w.saved = r
	w.mu.Unlock()
	if known {
		return
	}
	var text []byte
	if r.Over() {
		text, _ = json.Marshal(r) // it has nothing that could fail
	}
	saved := make(chan struct{})
	go func() {
		defer close(saved)
		_ = w.group.Data.TrySet([]byte(keyLastRun), text) // otherwise the next leader estimates the end
	}()
	select {
	case <-saved:
	case <-time.After(min(w.group.Detect(), group.BriefTimeout)):
	}
}

// LoadLastRun is the inverse of SaveRun.
func (w *Tracker) LoadLastRun() {
	var r Run
	text, _ := w.group.Data.Get([]byte(keyLastRun)) // usually there is none
	if json.Unmarshal(text, &r) != nil || r.Ended.After(time.Now()) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.runs = slices.Insert(w.runs, 0, ownRun{Run: r})
	w.saved = r
}

// ForgetRunAfter erases the last run from a disk if it belongs to a later term than term.
func ForgetRunAfter(st *datadir.Store, term uint64) error {
	var r Run
	text, _ := st.Get([]byte(keyLastRun))
	_ = json.Unmarshal(text, &r) // usually there is none
	if r.Term <= term {
		return nil
	}
	return st.Set([]byte(keyLastRun), nil)
}

// EncodeEndedRuns returns the runs whose end no leader has got, for [Tracker.InheritRuns] after `vipd restart`.
func (w *Tracker) EncodeEndedRuns() string {
	w.noteMissedExpiry()
	w.mu.Lock()
	defer w.mu.Unlock()
	var ended []Run
	for _, r := range w.runs {
		if r.Over() && r.reportedIn == 0 {
			ended = append(ended, r.Run)
		}
	}
	if len(ended) == 0 {
		return ""
	}
	text, _ := json.Marshal(ended) // it has nothing that could fail
	return string(text)
}

// InheritRuns takes over the runs of the process that this one has replaced. Call it before [Tracker.Run].
func (w *Tracker) InheritRuns(encoded string) {
	var ended []Run
	_ = json.Unmarshal([]byte(encoded), &ended) // usually there are none
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range ended {
		w.runs = append(w.runs, ownRun{Run: r})
	}
}
