// Package poll provides helpers for the daemon's polling loops.
package poll

import (
	"sync/atomic"

	"go.uber.org/zap"
)

// Result is the last result of a loop as text, for other goroutines to read. The zero value is empty.
type Result struct{ text atomic.Value }

// Set stores text, and reports whether it differs from the previous one.
func (r *Result) Set(text string) bool {
	previous, _ := r.text.Swap(text).(string)
	return previous != text
}

// Note is Set that logs a change: cleared at level info if text is empty, else whatever found logs.
func (r *Result) Note(text string, log *zap.Logger, cleared string, found func()) {
	switch {
	case !r.Set(text):
	case text == "":
		log.Info(cleared)
	default:
		found()
	}
}

// Get returns the text.
func (r *Result) Get() string {
	text, _ := r.text.Load().(string)
	return text
}
