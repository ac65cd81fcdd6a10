// Package storevote runs a group's witness in an object store on this host: a [StoreVote] follows the witness that the
// cluster has configured, opens its object, and gives Raft a voter for it. Package witness has the protocol of that
// voter, and package member adds and removes it.
//
// [StoreVote.Run] runs in one goroutine, and all other methods are safe for concurrent use.
package member
