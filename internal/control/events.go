package control

import (
	"net/http"
	"net/url"
	"strconv"

	"github.com/vipd/vipd/internal/events"
)

// EventLines is a response in JSON Lines format.
type EventLines []events.Event

func (l EventLines) write(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "application/jsonl")
	w.Header().Set("Cache-Control", "no-store")
	_ = events.Write(w, l) // fails only if the client has disconnected
}

func afterQuery(after uint64) string { return "after=" + strconv.FormatUint(after, 10) }

// readAfter parses the number of the last event that the client has seen from
// an untrusted query.
func readAfter(query string) (uint64, error) {
	values, err := url.ParseQuery(query)
	if err != nil {
		return 0, UsageError("", "read the query: %v", err)
	}
	if !values.Has("after") {
		return 0, nil
	}
	after, err := strconv.ParseUint(values.Get("after"), 10, 64)
	if err != nil {
		return 0, UsageError("events?after=NUMBER, with the number of the last event that you have", "after is not the number of an event")
	}
	return after, nil
}
