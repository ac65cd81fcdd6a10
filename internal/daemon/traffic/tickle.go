package traffic

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/hint"
)

// This file makes the clients of the previous holder notice a switchover at once.

// TickleConfig holds the dependencies of a [TickleQueue]. All fields are required.
type TickleConfig struct {
	Tickle       func([]cluster.Connection) error
	Held         func() bool                // this host has the lease
	Introducing  func() bool                // a VIP still waits for its first announcement
	AwaitService func(context.Context) bool // waits until this host serves; false if the service is not up in time
	Resets       *lanwatch.Resets
	Log          *zap.Logger
}

// TickleQueue holds the connections that wait for their reset.
type TickleQueue struct {
	TickleConfig
	inherited chan []cluster.Connection
}

// NewTickleQueue returns an empty queue.
func NewTickleQueue(c TickleConfig) *TickleQueue {
	return &TickleQueue{c, make(chan []cluster.Connection, inheritedLists)}
}

// inheritedLists is how many lists of connections, of up to 500 each, can wait for their reset.
const inheritedLists = 2048

// Inherit queues the previous holder's client connections for a reset.
func (q *TickleQueue) Inherit(connections []cluster.Connection) {
	select {
	case q.inherited <- connections:
	default:
		q.noteLateClients(errors.New("the previous holder had too many connections"))
	}
}

func (q *TickleQueue) noteLateClients(err error) {
	if q.Resets.Note(err) != nil {
		q.Log.Warn("some clients will notice the move late", zap.String("error", hint.Text(err)))
	}
}

const (
	// tickleRepeat is when the tickles are sent again, since a burst may lose some, or precede the announcement of
	// their VIP. Linux answers one per connection in 500 ms.
	tickleRepeat = time.Second
)

// Run resets the inherited connections, until ctx is done. It first
// waits for the service to be up, since the clients reconnect immediately.
func (q *TickleQueue) Run(ctx context.Context) error {
	var sent [][]cluster.Connection
	var repeat <-chan time.Time
	for {
		select {
		case connections := <-q.inherited:
			if !q.AwaitService(ctx) {
				q.dropInherited(ctx)
				continue
			}
			q.noteLateClients(q.Tickle(connections))
			sent = append(sent, connections)
			repeat = time.After(tickleRepeat)
		case <-repeat:
			if q.Introducing() {
				repeat = time.After(tickleRepeat)
				continue
			}
			for _, connections := range sent {
				if q.Held() {
					_ = q.Tickle(connections) // the first attempt has reported any lasting failure
				}
			}
			sent = nil
		case <-ctx.Done():
			return nil
		}
	}
}

// dropInherited gives up on the queued connections, since the service has not started.
func (q *TickleQueue) dropInherited(ctx context.Context) {
	for len(q.inherited) > 0 {
		<-q.inherited
	}
	if ctx.Err() == nil && q.Held() { // otherwise the VIPs have moved on
		q.noteLateClients(errors.New("the service did not start in time"))
	}
}
