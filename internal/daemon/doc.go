// Package daemon is the vipd daemon. It wires together election, agent, health,
// hooks and vip, and serves the operator API (package control) and the load
// balancer probes.
//
// Besides [Run], it has functions for when no daemon is running: [CloseGate] and [Release] manage the state that a
// daemon leaves in the kernel.
package daemon
