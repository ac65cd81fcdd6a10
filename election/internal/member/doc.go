// Package member changes who is a member and who votes, on the leader. The [Roster] decides that for the cluster,
// together with its witness and its groups. A [Sync] repeats the changes in a named group, and both take one step at a
// time through a [Membership]. Package join has the side of the host that joins or leaves.
//
// Each loop runs in one goroutine, and all other methods are safe for concurrent use. T is the failure detection
// timeout.
package member
