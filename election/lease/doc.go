// Package lease strengthens Raft's guarantee, "one leader per term, elected by a majority", to "at most one open gate
// at any instant". It acts as Raft's transport: every RPC passes through a [Guard], and a [Protocol] decides which ones
// are allowed. The lease deadline is written directly to the [Gate], without involving the rest of the daemon.
//
// To verify that there are never two holders, start with protocol.go, guard.go and vip/bpf/program.go, the
// gate's eBPF program. docs/design.md names the rules, and lists the other files on which they depend. T is the failure
// detection timeout (detect). The argument also requires that votes survive a restart (package datadir) and that
// membership changes one member at a time (package member).
//
// All methods are safe for concurrent use.
package lease
