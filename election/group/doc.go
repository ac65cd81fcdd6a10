// Package group is this host's instance of one Raft group, and what all groups know of their host. It is the lowest
// layer of package election: every part of a node holds a [Group], reads its replicated state, members and clock there,
// and commits through a [Replicator].
//
// The package makes no peer calls and changes no members. Package election sets the fields of a Group before it runs
// any part. After that, all methods are safe for concurrent use. T is the failure detection timeout, [Group.Detect].
package group
