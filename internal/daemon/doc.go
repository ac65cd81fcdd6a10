// Package daemon is the vipd daemon. It wires together election, agent, health,
// hooks and vip, and serves the operator API (package control) and the load
// balancer probes.
//
// [Run] runs it on a real host. The simulator calls [Open] with a [Config] of its own.
package daemon
