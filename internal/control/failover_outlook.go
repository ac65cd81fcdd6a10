package control

import "time"

// This file has what a ready failover says beyond its state: how far it is proven, and how long it may take. Both are
// information, and raise no warning.

// LastRun says when a successor last had the VIPs with its service up, by the history of the cluster. Exactly one field
// is set.
type LastRun struct {
	Ended time.Time `json:"ended,omitzero"` // when the successor's last run ended
	Never bool      `json:"never,omitempty"`
	// NotSince is the beginning of a history that has no run of the successor, and does not reach back to the first
	// holder.
	NotSince time.Time `json:"not_since,omitzero"`
}

// The values of [FailoverWait.Cause].
const (
	WaitFenceTurn = "fence_turn" // in a pair, the successor may fence a silent holder only in its turn
	WaitWatchdog  = "watchdog"   // a silent holder counts as stopped only once its watchdog has expired
	WaitStop      = "stop"       // a holder that still runs stops the service first, which was slow the last time
)

// FailoverWait is a time that some failovers would take, beyond detect and the start of the service.
type FailoverWait struct {
	Cause string `json:"cause"` // one of the Wait constants
	Time  Millis `json:"time_ms"`
}
