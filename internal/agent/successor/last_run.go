package successor

import (
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
)

// This file says how far a successor is proven. It reads only what the cluster records anyway.

// Run is a time in which a host had the VIPs and its service was up.
type Run struct {
	Host         string
	Term         uint64
	Began, Ended time.Time // Ended is zero if nobody has recorded the end yet
}

// LastRun says when a member last served. Exactly one field is set.
type LastRun struct {
	Ended time.Time
	Never bool
	// NotSince is the beginning of a record that has no run of the member, and does not reach back to the first holder.
	NotSince time.Time
}

// LastRunOf returns when a member last served. runs and history are the recent ones, oldest first. The result is nil
// while there is no record at all.
func LastRunOf(member string, runs []Run, history cluster.History) *LastRun {
	if len(runs) == 0 || len(history) == 0 {
		return nil
	}
	for _, r := range slices.Backward(runs) {
		switch {
		case r.Host != member:
		case r.Ended.IsZero():
			return &LastRun{Ended: r.Began}
		default:
			return &LastRun{Ended: r.Ended}
		}
	}
	// The history is longer than the list of runs. It shows who has held before those, but not whether the service ran.
	heldBefore := slices.ContainsFunc(history, func(c cluster.Change) bool {
		return c.To == member && c.Term < runs[0].Term
	})
	if beginsWithFirstHolder := history[0].From == ""; beginsWithFirstHolder && !heldBefore {
		return &LastRun{Never: true}
	}
	return &LastRun{NotSince: runs[0].Began}
}
