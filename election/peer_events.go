package election

import (
	"context"
	"encoding/json"
	"net/http/httptrace"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/events"
)

// eventsQuery asks a member for its events in a time range. It uses ages, on
// which hosts agree regardless of clock skew.
type eventsQuery struct {
	Oldest time.Duration `json:"oldest"` // maximum age
	Newest time.Duration `json:"newest"` // minimum age
	After  uint64        `json:"after"`  // number of the last event that the caller already has
}

// eventsResponse holds as many events as fit into a response, ordered by number.
type eventsResponse struct {
	Received time.Time      `json:"received"` // when the query arrived, by the responder's clock
	Answered time.Time      `json:"answered"`
	Complete time.Time      `json:"complete"` // see [events.Recorder.Complete]
	Events   []events.Event `json:"events"`
	More     bool           `json:"more"`
}

// eventBytes limits the size of the events in one response.
const eventBytes = maxBody * 3 / 4

// localEvents answers a query from this host's recorder.
func (n *Node) localEvents(q eventsQuery) eventsResponse {
	recorder := n.handlers.Load().Events
	a, size := eventsResponse{Received: time.Now(), Complete: recorder.Complete()}, 0
	for _, e := range recorder.All() {
		if ago := a.Received.Round(0).Sub(e.Time); e.Number <= q.After || ago > q.Oldest || ago < q.Newest {
			continue
		}
		text, err := json.Marshal(e) // as encoded in the response, where < takes six bytes
		if err != nil || len(text) > eventBytes {
			e.Details = json.RawMessage("{}") // too large for any response
		}
		if size += len(text); size > eventBytes && len(a.Events) > 0 {
			a.More = true
			break
		}
		a.Events = append(a.Events, e)
	}
	a.Answered = time.Now()
	return a
}

// Account holds a member's events, with all times converted to this host's
// clock.
type Account struct {
	Events   []events.Event // the oldest first
	Complete time.Time      // earlier events may be missing
	// Ahead is the offset of the member's clock from this host's at the time of
	// the query. Within bounds its error, whatever the network delays were.
	Ahead, Within time.Duration
}

// EventsOf fetches a member's events between two times. It blocks until the
// member responds or ctx is done. It runs on every host.
func (n *Node) EventsOf(ctx context.Context, id string, from, to time.Time) (Account, error) {
	server, _, _ := n.find(id)
	q, account := eventsQuery{Oldest: time.Since(from), Newest: time.Since(to)}, Account{Within: time.Hour}
	for more := true; more; {
		a, ahead, within, err := n.askEvents(ctx, server, q)
		if err != nil {
			return Account{}, err
		}
		if within < account.Within {
			account.Ahead, account.Within = ahead, within
		}
		account.Complete, more = a.Complete, a.More && len(a.Events) > 0
		if account.Events = append(account.Events, a.Events...); more {
			q.After = a.Events[len(a.Events)-1].Number
		}
	}
	account.Complete = account.Complete.Add(-account.Ahead)
	for i := range account.Events {
		account.Events[i].Time = account.Events[i].Time.Add(-account.Ahead)
	}
	return account, nil
}

// askEvents sends one query and measures the member's clock offset. Timing
// starts once the connection is established, to exclude the handshake's round
// trips.
func (n *Node) askEvents(ctx context.Context, of raft.Server, q eventsQuery) (a eventsResponse, ahead, within time.Duration, err error) {
	if of.ID == n.self {
		return n.localEvents(q), 0, 0, nil
	}
	var sent, heard time.Time
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn:              func(httptrace.GotConnInfo) { sent = time.Now() },
		GotFirstResponseByte: func() { heard = time.Now() },
	})
	if a, err = apiEvents.call(ctx, n.peers, string(of.Address), q); err != nil {
		return a, 0, 0, err
	}
	ahead, within = clockOffset(sent, a.Received, a.Answered, heard)
	return a, ahead, within, nil
}

// clockOffset returns a peer's clock offset and its error bound (RFC 5905 §8).
// sent and heard are by the local clock, received and answered by the peer's.
func clockOffset(sent, received, answered, heard time.Time) (ahead, within time.Duration) {
	there, back := received.Sub(sent), heard.Sub(answered)
	return (there - back) / 2, (there + back) / 2
}
