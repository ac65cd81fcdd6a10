package downtime

import (
	"slices"
	"sync"
)

// maxKept limits each list that grows while no leader takes reports.
const maxKept = 10

// appendRecent appends an item, and drops the oldest beyond [maxKept].
func appendRecent[List ~[]Item, Item comparable](list List, item Item) List {
	return append(list[max(0, len(list)+1-maxKept):], item)
}

// outbox keeps the most recent reports until they are sent. The zero value is ready for concurrent use.
type outbox[Report comparable] struct {
	mu     sync.Mutex // never held during a call, so that add does not block
	unsent []Report   // the oldest first
}

func (o *outbox[Report]) add(r Report) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.unsent = appendRecent(o.unsent, r)
}

// drain sends the reports in order. It stops at the first error, and keeps that report.
func (o *outbox[Report]) drain(send func(Report) error) error {
	for {
		r, exists := o.oldest()
		if !exists {
			return nil
		}
		if err := send(r); err != nil {
			return err
		}
		o.remove(r)
	}
}

func (o *outbox[Report]) oldest() (r Report, exists bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.unsent) == 0 {
		return r, false
	}
	return o.unsent[0], true
}

// remove goes by value, since add may have dropped the oldest report meanwhile.
func (o *outbox[Report]) remove(sent Report) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.unsent = slices.DeleteFunc(o.unsent, func(r Report) bool { return r == sent })
}
