// Package claims keeps each VIP in a single group. A host claims its VIPs in the cluster's log, and binds only those
// that the leader has granted, see [Claims]. The package binds nothing itself: the daemon asks [Claims.Granted] first.
//
// [Claims.SyncLoop] runs in one goroutine, and all other methods are safe for concurrent use.
package claims
