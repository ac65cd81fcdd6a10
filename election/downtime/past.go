package downtime

import "time"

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
