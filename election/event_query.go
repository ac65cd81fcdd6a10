package election

import (
	"encoding/json"
	"time"

	"github.com/vipd/vipd/internal/events"
)

// This file has the query for another member's events, and its response. Their JSON is a wire format.

// eventQuery asks a member for its events in a time range. It uses ages, on
// which hosts agree regardless of clock skew.
type eventQuery struct {
	Oldest time.Duration `json:"oldest"` // maximum age
	Newest time.Duration `json:"newest"` // minimum age
	After  uint64        `json:"after"`  // number of the last event that the caller already has
}

// eventResponse holds as many events as fit into a response, ordered by number.
type eventResponse struct {
	Received time.Time      `json:"received"` // when the query arrived, by the responder's clock
	Answered time.Time      `json:"answered"`
	Complete time.Time      `json:"complete"` // see [events.Recorder.Complete]
	Events   []events.Event `json:"events"`
	More     bool           `json:"more"`
}

// answerEvents responds to q with about limit bytes of events at most.
func answerEvents(recorder *events.Recorder, q eventQuery, limit int) eventResponse {
	a := eventResponse{Received: time.Now(), Complete: recorder.Complete()}
	size := 0
	for _, e := range recorder.All() {
		if ago := a.Received.Round(0).Sub(e.Time); e.Number <= q.After || ago > q.Oldest || ago < q.Newest {
			continue
		}
		text, err := json.Marshal(e) // as encoded in the response, where < takes six bytes
		if err != nil || len(text) > limit {
			e.Details = json.RawMessage("{}") // too large for any response
		}
		size += len(text)
		if size > limit && len(a.Events) > 0 {
			a.More = true
			break
		}
		a.Events = append(a.Events, e)
	}
	a.Answered = time.Now()
	return a
}

// clockOffset returns a peer's clock offset and its error bound (RFC 5905 §8).
// sent and heard are by the local clock, received and answered by the peer's.
func clockOffset(sent, received, answered, heard time.Time) (ahead, within time.Duration) {
	there := received.Sub(sent)
	back := heard.Sub(answered)
	return (there - back) / 2, (there + back) / 2
}
