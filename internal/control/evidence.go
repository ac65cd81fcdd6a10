package control

import (
	"net/url"
	"time"

	"github.com/vipd/vipd/internal/events"
)

// Evidence holds the events that a cluster's members recorded in a period. All
// times are on the clock of the host that was queried.
type Evidence struct {
	Members []Account `json:"members"`
}

// Account holds one member's events.
type Account struct {
	Name string `json:"name"`
	// Missing says why the member's events are unavailable; "" if they are
	// included.
	Missing string `json:"missing"`
	// Complete is the time from which no event is missing; zero if unknown.
	Complete time.Time `json:"complete,omitzero"`
	// Ahead is the member's clock offset at the time of the query, accurate to
	// Within.
	Ahead  Millis         `json:"ahead_ms"`
	Within Millis         `json:"within_ms"`
	Events []events.Event `json:"events"` // oldest first
}

// Period is a time range.
type Period struct{ From, To time.Time }

func (t Period) query() string {
	return url.Values{"from": {t.From.Format(time.RFC3339Nano)}, "to": {t.To.Format(time.RFC3339Nano)}}.Encode()
}

// readPeriod is the inverse of [Period.query]. Its input is untrusted.
func readPeriod(query string) (Period, error) {
	values, err := url.ParseQuery(query)
	if err != nil {
		return Period{}, UsageError("", "read the query: %v", err)
	}
	from, errFrom := time.Parse(time.RFC3339Nano, values.Get("from"))
	to, errTo := time.Parse(time.RFC3339Nano, values.Get("to"))
	if errFrom != nil || errTo != nil {
		return Period{}, UsageError("evidence?from=2026-11-28T12:37:00Z&to=2026-11-28T12:39:00Z", "evidence needs two times, from and to")
	}
	return Period{from, to}, nil
}
