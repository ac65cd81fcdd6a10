// Package election decides which member holds the lease on the VIPs. The
// members elect a leader with hashicorp/raft. The guard from package lease
// wraps Raft's transport and ensures that at most one gate is open at any
// instant. The caller learns of the lease through [Node.Lease] and
// [Node.Changed], and decides what a holder does with it, such as binding VIPs
// and running hooks.
//
// Throughout the package, T is the failure detection timeout, [Config.Detect].
// All methods of [Node] are safe for concurrent use.
//
// # Layout
//
// This package is a facade. A [Node] is this host's part in one group: node.go starts and stops it, and assemble.go builds
// it from the packages in internal. Those import only lower layers, and register their own peer calls. From the top:
//
//   - join: creating, joining and leaving a cluster, on the host concerned.
//   - recovery: permanent quorum loss.
//
// These build on the subjects below them:
//
//   - member: members, votes and groups, on the leader.
//   - pairing: a pair and its casting votes.
//   - pki: certificates and join tokens.
//
// These subjects do not import one another:
//
//   - claims: which group may have a VIP.
//   - disks: when a leader makes way for its hung disk.
//   - holders: the history of holders, and whom to fence.
//   - maintenance: stopped services, freezes and scheduled switchovers.
//   - records: on which hosts a service may run, and requests for fences.
//   - report: this host's health and priority.
//   - restore: a host that was restored from a backup.
//   - storevote: the witness in an object store.
//   - switchover: choosing a successor, and handing over.
//   - tenure: measuring downtime.
//   - timing: changing T.
//
// All of them use the two lowest layers:
//
//   - rpc: peer calls, and who may connect.
//   - group: one Raft group with its state, members and commits, and what the groups know of their host.
//
// The remaining packages there hold data and pure functions (claimrecord, crowd, diagnose, dirtylog, downtime,
// eventquery, lineage), or serve the tests (grouptest).
//
// # Files
//
// The files named node_*.go forward the exported methods to those packages, types.go has the exported types of those, and
// deprecated.go the names of earlier releases. The other files hold what needs several parts of a node:
//
//   - The default group and the named ones: role.go, host.go, group.go, named_group.go.
//   - The lease: loops.go watches it, and restart.go carries it across a restart.
//   - Making way for another leader: cold_start.go, cut_off.go.
//   - The peer calls of the node, and the callbacks into the daemon: api.go.
//   - Status and diagnostics: status.go, readiness.go, peer_events.go.
//   - Operators' commands: commands.go, drill.go, check_disk.go.
//   - Upkeep: compact.go (the log), warm.go (connections), tunnel.go (the relay's members).
//
// Put a new subject in a package of its own below internal, and into a layer in internal/test/rules.
package election
