// Package election decides which member holds the lease on the VIPs. The members elect a leader with hashicorp/raft. The
// guard from package lease wraps Raft's transport and ensures that at most one gate is open at any instant. The caller
// learns of the lease through [Node.Lease] and [Node.Changed], and decides what a holder does with it, such as binding
// VIPs and running hooks.
//
// A [Node] is this host's part in one group. node.go starts and stops it, and assemble.go builds it from the packages
// below this one, each of which has one subject and registers its own peer calls. The node exposes the parts that the
// daemon uses as fields. This package itself has only what needs several parts, such as the status.
//
// Throughout, T is the failure detection timeout, [Config.Detect]. All methods of [Node] are safe for concurrent use.
package election
