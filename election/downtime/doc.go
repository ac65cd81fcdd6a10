// Package downtime measures when a group has served its clients. A [Tracker] on each host reports its own runs to the
// leader, which keeps them in the history and in a [Ledger]. All time between two runs is downtime, whatever its cause.
// Nothing here affects who holds.
//
// Each loop runs in one goroutine, and all other methods are safe for concurrent use.
package downtime
