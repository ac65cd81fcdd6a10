package lanwatch

import (
	"sync/atomic"

	"go.uber.org/zap"
)

// lastResult is the last result of a loop as text, for other goroutines to read. The zero value is empty.
type lastResult struct{ text atomic.Value }

// Set stores text, and reports whether it differs from the previous one.
func (r *lastResult) Set(text string) bool {
	previous, _ := r.text.Swap(text).(string)
	return previous != text
}

// Note is Set that logs a change: cleared at level info if text is empty, else whatever found logs.
func (r *lastResult) Note(text string, log *zap.Logger, cleared string, found func()) {
	switch {
	case !r.Set(text):
	case text == "":
		log.Info(cleared)
	default:
		found()
	}
}

// Get returns the text.
func (r *lastResult) Get() string {
	text, _ := r.text.Load().(string)
	return text
}
