package downtime

import (
	"cmp"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
)

// tenure is an uninterrupted period in which this host held the VIPs.
type tenure struct {
	term           uint64
	began, ended   lease.Instant // ended is 0 while it lasts
	carried        time.Duration // for how long this host had held when it raised its term to this one
	started        bool          // the notify script has started the service
	stopping       lease.Instant // when the notify script began stopping the service; 0 if it has not
	first          bool          // the first tenure of its term
	measuredBefore bool          // the downtime before it has been measured
	measuredAfter  bool          // the downtime after it has been measured
}

// noteTenure ends the last tenure, begins one, or notes the state of its service. The caller must hold w.mu.
func (w *Tracker) noteTenure(t transition) {
	if last := w.last(); last.ended == 0 && (!t.Held || t.Term != last.term) {
		last.ended = t.at
		if t.expired > last.began {
			last.ended = t.expired
		}
	}
	if !t.Held {
		w.why = cmp.Or(t.Why, w.why)
		return
	}
	w.group.BoundIn.Store(t.Term)
	if w.last().ended != 0 {
		w.beginTenure(t)
	}
	w.noteService(t)
}

// last returns the last tenure, or an ended placeholder if there is none. The caller must hold w.mu.
func (w *Tracker) last() *tenure {
	if len(w.tenures) == 0 {
		return &tenure{ended: w.started, measuredAfter: true}
	}
	return &w.tenures[len(w.tenures)-1]
}

// beginTenure adds a tenure after one that has ended. The caller must hold w.mu.
func (w *Tracker) beginTenure(t transition) {
	last := w.last()
	begun := tenure{term: t.Term, began: t.at, first: t.Term != last.term}
	if !begun.first { // no other host has held in between, so this one knows the whole gap
		lost := cmp.Or(w.why, w.reporter.WhyLost())
		w.measurements.add(cluster.Measurement{Term: t.Term, Again: true, Time: time.Now(), Unheld: t.at.Sub(last.ended), Lost: lost})
	}
	if last.ended == t.at && w.group.Protocol.RaisedFrom(t.Term) == last.term { // only the term is new
		begun.carried = last.carried + t.at.Sub(last.began)
		begun.started = last.started
		begun.measuredBefore = true
	} else {
		w.group.Guard.LogSlowFailover(t.Term)
	}
	last.measuredAfter = true
	w.why = ""
	w.tenures = appendRecent(w.tenures, begun)
}

// noteService measures how long the service takes to start, and notes when it begins to stop. The caller must hold w.mu.
func (w *Tracker) noteService(t transition) {
	last := w.last()
	if !t.Started {
		if last.started {
			last.stopping = cmp.Or(last.stopping, t.at)
		}
		return
	}
	if !last.started && last.first {
		w.measurements.add(cluster.Measurement{Term: t.Term, Started: t.at.Sub(last.began)})
	}
	last.started = true
	last.stopping = 0
}

// Past is a host's last tenure in a group. Hosts exchange durations, since their clocks differ.
type Past struct {
	Term  uint64        `json:"term"`
	Began time.Duration `json:"began"` // how long ago, like Ended
	Ended time.Duration `json:"ended"` // 0 while it lasts
}

// Lasts reports whether the host still holds.
func (t Past) Lasts() bool { return t.Term != 0 && t.Ended == 0 }

// Overlap returns for how long both tenures have lasted at once.
func (t Past) Overlap(o Past) time.Duration {
	return max(0, min(t.Began, o.Began)-max(t.Ended, o.Ended))
}

// LastTenure returns the zero value if this process has never held.
func (w *Tracker) LastTenure() Past {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.tenures) == 0 {
		return Past{}
	}
	now := w.group.Now()
	last := *w.last()
	if expired := w.group.Protocol.LastLoss().Ended; last.ended == 0 && expired > last.began { // the agent may be stalled
		last.ended = expired
	}
	t := Past{Term: last.term, Began: now.Sub(last.began) + last.carried}
	if last.ended != 0 {
		t.Ended = now.Sub(last.ended)
	}
	return t
}
