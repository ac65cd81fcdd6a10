//go:build !mutants

package lease

import "github.com/hashicorp/raft"

// leftOut always returns false in production builds, see mutants.go.
func leftOut(rule) bool { return false }

// stallPoint is a no-op in production builds.
func stallPoint() {}

// bypass is a no-op in production builds.
func bypass(*Guard, func(raft.RPC)) {}

// answer always handles an RPC serially in production builds.
func answer(g *Guard, call raft.RPC) { call.Respond(g.handleSerially(call)) }

// hearing always handles a heartbeat serially in production builds.
func hearing(g *Guard, call raft.RPC) (any, error) { return g.handleSerially(call) }
