package peerport

import (
	"context"
	"sync"
)

// This file queues outgoing TLS handshakes. A turn is the right to perform one with a given member.

// maxHandshakes limits the concurrent outgoing handshakes of one kind to one member,
// across all groups. When many groups hold elections on a busy host, more would
// only slow each other down until all time out and are retried. The limit is
// per member, because a stalled member completes none.
const maxHandshakes = 4

// turns has a semaphore of maxHandshakes for each address, as a buffered channel. The zero value is ready for use.
type turns struct{ byAddress sync.Map }

// acquire waits for a turn. The caller must call end after the handshake.
func (t *turns) acquire(ctx context.Context, address string) (end func(), err error) {
	kept, _ := t.byAddress.LoadOrStore(address, make(chan struct{}, maxHandshakes))
	taken := kept.(chan struct{}) //nolint:forcetypeassert // nothing else is stored
	select {
	case taken <- struct{}{}:
		return func() { <-taken }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
