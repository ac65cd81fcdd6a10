package main

import (
	"errors"
	"time"
)

// timeFlag is a flag value for a future time, given in RFC 3339 or as a time of
// day.
type timeFlag time.Time

// String, Set and Type implement [github.com/spf13/pflag.Value].
func (c *timeFlag) String() string {
	if t := time.Time(*c); !t.IsZero() {
		return t.Format(time.RFC3339)
	}
	return ""
}

// Set parses text as a time.
func (c *timeFlag) Set(text string) error {
	t, err := parseFutureTime(text, time.Now())
	*c = timeFlag(t)
	return err
}

// Type names the value for the help.
func (*timeFlag) Type() string { return "TIME" }

// parseFutureTime parses text as a time in the zone of now. A time of day means its next
// occurrence.
func parseFutureTime(text string, now time.Time) (time.Time, error) {
	t, ofDay, ok := parseTime(text, now)
	if !ok {
		return t, errors.New("write 02:00, or 2026-12-24T02:00:00+01:00")
	}
	if ofDay && !t.After(now) {
		t = t.AddDate(0, 0, 1)
	}
	return t, nil
}

// parseTime parses a time in one of several common layouts, in the zone of now
// unless text has its own. A time of day gets the date of now, and sets ofDay.
func parseTime(text string, now time.Time) (t time.Time, ofDay, ok bool) {
	for _, layout := range []string{"15:04", time.TimeOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			return time.Date(now.Year(), now.Month(), now.Day(), t.Hour(), t.Minute(), t.Second(), 0, now.Location()), true, true
		}
	}
	for _, layout := range []string{"2006-01-02 15:04", time.DateTime, time.RFC3339} {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return t.In(now.Location()), false, true
		}
	}
	return t, false, false
}
