// Package lease strengthens Raft's guarantee, "one leader per term, elected by
// a majority", to "at most one open gate at any instant". It acts as Raft's
// transport: every RPC passes through a [Guard], and a [Protocol] decides which
// ones are allowed. The lease deadline is written directly to the [Gate],
// without involving the rest of the daemon.
//
// To verify that there are never two holders, read protocol.go, guard.go and
// vip/internal/bpf/program.go, the gate's eBPF program. The rules are named as in
// docs/design.md, and T is the failure detection timeout (detect). The other
// files decide who is elected and how quickly. The argument also requires that
// votes survive a restart (package datadir) and that membership changes one
// member at a time (membership.step).
//
// All methods are safe for concurrent use.
package lease
