// Package restore keeps a host whose data directory was restored from a backup from voting on what it has forgotten.
// The [Marks] that hosts exchange reveal a restore, and each group's [Checker] lifts the restrictions once its log has
// caught up, or has a log discarded that contradicts the leader's (Rules "restore" and "one history").
//
// Each loop runs in one goroutine, and all other methods are safe for concurrent use.
package restore
