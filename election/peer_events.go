package election

import (
	"context"
	"net/http/httptrace"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/events"
)

// eventBytes limits the size of the events in one response.
const eventBytes = rpc.MaxBody * 3 / 4

// localEvents answers a query from this host's recorder.
func (n *Node) localEvents(q eventQuery) eventResponse {
	return answerEvents(n.handlers.Load().Events, q, eventBytes)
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
	server, _, _ := n.group.Find(id)
	q := eventQuery{Oldest: time.Since(from), Newest: time.Since(to)}
	account := Account{Within: time.Hour}
	for more := true; more; {
		a, ahead, within, err := n.askEvents(ctx, server, q)
		if err != nil {
			return Account{}, err
		}
		if within < account.Within {
			account.Ahead = ahead
			account.Within = within
		}
		account.Complete = a.Complete
		more = a.More && len(a.Events) > 0
		account.Events = append(account.Events, a.Events...)
		if more {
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
func (n *Node) askEvents(
	ctx context.Context, of raft.Server, q eventQuery,
) (a eventResponse, ahead, within time.Duration, err error) {
	if of.ID == n.group.Self {
		return n.localEvents(q), 0, 0, nil
	}
	var sent, heard time.Time
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn:              func(httptrace.GotConnInfo) { sent = time.Now() },
		GotFirstResponseByte: func() { heard = time.Now() },
	})
	if a, err = apiEvents.Call(ctx, n.peers, string(of.Address), q); err != nil {
		return a, 0, 0, err
	}
	ahead, within = clockOffset(sent, a.Received, a.Answered, heard)
	return a, ahead, within, nil
}
