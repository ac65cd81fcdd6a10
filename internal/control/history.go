package control

import (
	"math"
	"net/url"
	"strconv"
	"time"
)

// AvailabilityWindow is the period over which the status sums up downtime.
const AvailabilityWindow = 30 * 24 * time.Hour

// History holds the recorded changes of holder in a time window. Its JSON form
// is as stable as that of [Status].
type History struct {
	Time         time.Time    `json:"time"` // when this response was made
	Availability Availability `json:"availability"`
	Changes      []Change     `json:"changes"`            // newest first
	Days         []Day        `json:"days"`               // daily totals for old, busy days whose changes were discarded; newest first
	Outages      []Outage     `json:"outages,omitempty"`  // newest first
	Downtime     []Downtime   `json:"downtime,omitempty"` // the last 50 periods, newest first
}

// Availability is the share of a time window in which some member held the
// VIPs.
type Availability struct {
	// Since is the start of the window, or of the recorded history if that is
	// later.
	Since time.Time `json:"since"`
	// Until is the end: now, or when this host last knew of a holder.
	Until time.Time `json:"until"`
	Ratio float64   `json:"ratio"` // from 0 to 1
	// ServiceDown is the downtime: all time without service, whatever its cause.
	ServiceDown    Millis `json:"service_down_ms,omitempty"`
	ServiceLongest Millis `json:"service_longest_ms,omitempty"` // its longest period
	// Service splits ServiceDown.
	Service ServiceAvailability `json:"service"`
	Sum
}

// Outage is a period from a failure of the service until it was up again on some holder.
type Outage struct {
	Time   time.Time `json:"time"`
	Lasted Millis    `json:"lasted_ms"`
	Open   bool      `json:"open"` // it has not ended yet
	Host   string    `json:"host"` // on which the service failed first
	Reason string    `json:"reason"`
}

// Day holds the totals of one day.
type Day struct {
	Date string `json:"date"` // "2026-12-23", in UTC
	Sum
}

// Sum holds totals over changes of holder.
type Sum struct {
	Changes Changes `json:"changes"`
	Unheld  Millis  `json:"unheld_ms"`  // total downtime
	Longest Millis  `json:"longest_ms"` // longest single downtime
	Asked   Millis  `json:"asked_ms"`   // the part of Unheld caused by operators' requests
	Unknown int     `json:"unknown"`    // changes whose downtime is unknown
}

// Available computes the availability between since and until from that
// period's totals s.
func Available(since, until time.Time, s Sum) Availability {
	a := Availability{Since: since, Until: until, Ratio: 1, Sum: s}
	if window := until.Sub(since); window > 0 {
		a.Ratio = max(0, 1-s.Unheld.Duration().Seconds()/window.Seconds())
	}
	return a
}

// complete replaces nil slices with empty ones.
func (h History) complete() History {
	h.Changes = nonNil(h.Changes)
	h.Days = nonNil(h.Days)
	return h
}

const sinceKey = "since_ms"

func windowQuery(window time.Duration) string {
	if window == 0 {
		return ""
	}
	return url.Values{sinceKey: {strconv.FormatInt(window.Milliseconds(), 10)}}.Encode()
}

// readWindow is the inverse of windowQuery. Its input is untrusted.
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
