package journal

import (
	"maps"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"
)

const (
	sameLines  = 5           // how many lines with the same text are written
	sameWithin = time.Minute // within this time; further lines are only counted
	sameTexts  = 256         // how many texts are remembered within that time
)

// repeats rate-limits identical lines.
type repeats struct {
	form  formatter
	since time.Time
	times map[string]int // occurrences of each text in this window
}

// take returns the lines to write for l, which is suppressed if its text has
// occurred too often. Once a minute, summaries of the suppressed lines come
// first.
func (r *repeats) take(l line, now time.Time) []line {
	var out []line
	if now.Sub(r.since) >= sameWithin {
		out = r.rest()
		r.since = now
		r.times = make(map[string]int)
	}
	times := r.times[l.text] + 1
	if times > 1 || len(r.times) < sameTexts {
		r.times[l.text] = times
	}
	if times > sameLines {
		return out
	}
	return append(out, l)
}

// rest returns the summaries of the suppressed lines.
func (r *repeats) rest() []line {
	var out []line
	for _, text := range slices.Sorted(maps.Keys(r.times)) {
		if more := r.times[text] - sameLines; more > 0 {
			out = append(out, r.form.own(zap.InfoLevel, "a line of the log was repeated", zap.Int("times", more), zap.String("line", strings.TrimSpace(text))))
		}
	}
	return out
}
