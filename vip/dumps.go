package vip

import (
	"net/netip"
	"sync"
)

// dumps are the tables from which Binders list their connections.
type dumps struct {
	sockets    sharedDumps[connection]
	translated sharedDumps[translated]
}

// sharedDumps shares the dumps of a table among Binders. Whatever the filter, the kernel walks the whole table:
// for sockets that takes 8 ms on an idle host with 24 GB of memory.
type sharedDumps[T any] struct {
	making sync.Mutex // held during a dump

	mu      sync.Mutex
	waiting *sharedDump[T] // for all callers since the last dump started; nil if there are none
}

type sharedDump[T any] struct {
	addrs []netip.Addr // of all callers
	once  sync.Once
	found []T
	err   error
}

// next returns a dump that started after the call, and covers at least addrs. One of the callers that wait
// for it performs it.
func (l *sharedDumps[T]) next(addrs []netip.Addr, dump func([]netip.Addr) ([]T, error)) ([]T, error) {
	n := l.join(addrs)
	n.once.Do(func() {
		l.making.Lock()
		defer l.making.Unlock()
		l.mu.Lock()
		l.waiting = nil
		l.mu.Unlock()
		n.found, n.err = dump(n.addrs)
	})
	return n.found, n.err
}

// join returns the next dump to start.
func (l *sharedDumps[T]) join(addrs []netip.Addr) *sharedDump[T] {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting == nil {
		l.waiting = new(sharedDump[T])
	}
	l.waiting.addrs = append(l.waiting.addrs, addrs...)
	return l.waiting
}
