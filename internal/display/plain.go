package display

import (
	"strings"
	"time"
	"unicode"
)

// Clock formats t in the zone of now: the time of day, with the date if t is on
// another day.
func Clock(t, now time.Time) string {
	t = t.In(now.Location())
	switch {
	case t.IsZero():
		return "an unknown time"
	case t.Format(time.DateOnly) == now.Format(time.DateOnly):
		return t.Format(time.TimeOnly)
	}
	return t.Format("2006-01-02 15:04")
}

// Plain sanitizes text for a terminal or a browser. White space becomes a plain
// space, and every other unprintable character, including bidirectional
// overrides, a question mark.
func Plain(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case !unicode.IsPrint(r):
			return '?'
		}
		return r
	}, text)
}
