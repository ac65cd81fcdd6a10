// Package tenure measures when this host has held a group's VIPs and served its clients, and the downtime in between. A
// [Tracker] reports both to the leader, which keeps them in the history and in the ledger of package downtime. Nothing
// here affects who holds.
//
// Each loop runs in one goroutine, and all other methods are safe for concurrent use.
package downtime
