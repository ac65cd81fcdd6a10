package dirty

import (
	"maps"
	"sync"
	"time"
)

// This file keeps concurrent fences from destroying the quorum. Before a member fences, it reserves the target with the
// cluster's leader, which then counts the target as gone. Reservations are only in that leader's memory, and expire by
// themselves, since the member that fences may fail too.

// Reservations are the fences in progress in all groups, on the leader of the cluster. Without one place for them, two
// groups could each switch off a host that the other counts on. The zero value is empty.
type Reservations struct {
	mu sync.Mutex
	// until has the end of each reservation. A new one for the same key replaces the old, and can shorten it.
	until map[reservation]time.Time
}

// reservation is the key of a fence: the IDs of the member that fences and of its target, and the group.
type reservation struct{ by, host, group string }

// Reserve notes that by is fencing host for a group, unless by is being fenced itself, or hasQuorum is false
// without all hosts that are being fenced.
func (r *Reservations) Reserve(by, host, group string, during time.Duration, hasQuorum func(without []string) bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.until, func(_ reservation, until time.Time) bool { return time.Now().After(until) })
	own := reservation{by, host, group}
	gone := []string{host}
	for other := range r.until {
		// Two hosts must not switch each other off.
		if other.host == by {
			return false
		}
		gone = append(gone, other.host)
	}
	if !hasQuorum(gone) {
		return false
	}
	if r.until == nil {
		r.until = make(map[reservation]time.Time)
	}
	r.until[own] = time.Now().Add(during)
	return true
}
