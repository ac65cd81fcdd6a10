package control

import (
	"math"
	"net/url"
	"strconv"
	"time"
)

// AvailabilityWindow is the time over which the status sums up for how long nobody held.
const AvailabilityWindow = 30 * 24 * time.Hour

// History is what the members remember of a window of time. The JSON form is as stable as that of
// [Status].
type History struct {
	Time         time.Time    `json:"time"` // the moment of this answer
	Availability Availability `json:"availability"`
	Changes      []Change     `json:"changes"` // the newest first
	Days         []Day        `json:"days"`    // of busy days long ago only the sums are left; the latest first
}

// Availability says for how much of a window of time some member held the addresses.
type Availability struct {
	// Since is the beginning of the window; later if the members remember less.
	Since time.Time `json:"since"`
	// Until is the end: now, or when this host last knew of a holder.
	Until time.Time `json:"until"`
	Ratio float64   `json:"ratio"` // from 0 to 1
	Sum
}

// Day sums up changes of holder of one day.
type Day struct {
	Date string `json:"date"` // "2026-12-23", in UTC
	Sum
}

// Sum sums up changes of holder.
type Sum struct {
	Changes Changes `json:"changes"`
	Unheld  Millis  `json:"unheld_ms"`  // for how long nobody held, in all
	Longest Millis  `json:"longest_ms"` // for how long nobody held at most at a time
	Asked   Millis  `json:"asked_ms"`   // the part of Unheld for which an operator has asked
	Unknown int     `json:"unknown"`    // changes of which no member knows for how long nobody held
}

// Available returns the availability from since until until. s has what happened in between.
func Available(since, until time.Time, s Sum) Availability {
	a := Availability{Since: since, Until: until, Ratio: 1, Sum: s}
	if window := until.Sub(since); window > 0 {
		a.Ratio = max(0, 1-s.Unheld.Duration().Seconds()/window.Seconds())
	}
	return a
}

// Percent returns the ratio in percent with up to four decimals, never rounded up.
func (a Availability) Percent() string {
	return strconv.FormatFloat(math.Floor(a.Ratio*1e6)/1e4, 'f', -1, 64)
}

// complete returns h without null lists.
func (h History) complete() History {
	h.Changes, h.Days = listed(h.Changes), listed(h.Days)
	return h
}

const sinceKey = "since_ms"

func historyQuery(window time.Duration) string {
	if window == 0 {
		return ""
	}
	return "?" + url.Values{sinceKey: {strconv.FormatInt(window.Milliseconds(), 10)}}.Encode()
}

// readWindow is the inverse of historyQuery. The text may come from any client.
func readWindow(query string) (time.Duration, error) {
	values, err := url.ParseQuery(query)
	if err != nil {
		return 0, UsageError("", "read the query: %v", err)
	}
	if !values.Has(sinceKey) {
		return 0, nil
	}
	ms, err := strconv.ParseInt(values.Get(sinceKey), 10, 64)
	if err != nil || ms <= 0 || ms > math.MaxInt64/int64(time.Millisecond) {
		return 0, UsageError("history?"+sinceKey+"=86400000 is the last day", "%s is not a number of milliseconds", sinceKey)
	}
	return time.Duration(ms) * time.Millisecond, nil
}
