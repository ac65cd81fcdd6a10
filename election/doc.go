// Package election decides which member holds the lease on the VIPs. The
// members elect a leader with hashicorp/raft. The guard from package lease
// wraps Raft's transport and ensures that at most one gate is open at any
// instant. The caller learns of the lease through [Node.Lease] and
// [Node.Changed], and decides what a holder does with it, such as binding VIPs
// and running hooks.
//
// Throughout the package, T is the failure detection timeout, [Config.Detect].
// All methods of [Node] are safe for concurrent use.
package election
