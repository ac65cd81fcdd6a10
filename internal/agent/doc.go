// Package agent manages the VIPs and the service according to the lease. It
// binds the VIPs while the lease is held, removes them before or when the lease
// is lost, and runs the operator's hooks in order. In a switchover (a [Move])
// it warms up the successor, drains, stops the service, resets the connections
// and removes the VIPs. Only then does it give up the lease.
//
// [Step] makes all decisions. It is a pure function from a state and an event
// to the next state and a list of actions. [Agent] is the event loop that
// performs the actions, and the only code that may add or remove a VIP. The
// gate does not depend on this package: the kernel closes it on time even if
// the loop hangs.
package agent
