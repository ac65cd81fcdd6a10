// Package cluster is the replicated state machine, expressed as values. A
// [State] holds the members, the join tokens and the history of holders; a
// [Command] turns one state into the next. A [Status] adds a host's local view:
// which members are reachable, who holds the VIPs, and why. Nothing here uses
// the network, reads a clock or blocks. Only [Machine] has a lock.
package cluster
