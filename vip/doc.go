// Package vip manages the VIPs (floating addresses) in the kernel. [Binder]
// adds them to their interfaces and announces them. [Gate] blocks their traffic
// while this host has no lease. [Watch] reports changes made by other programs.
// [Clear] cleans up after a crashed run.
//
// The package guarantees that, with the gate armed, no packet for a VIP comes
// in or goes out after the last deadline that was set, whatever happens to this
// process. The comment on Gate explains how, and what is not covered. The
// caller decides which host holds the VIPs and when; this package decides
// nothing and caches nothing that the kernel can report. As in netlink, a link
// is a network interface.
//
// All functions act on the network namespace of the calling thread. The methods
// of a Gate may be called from any goroutine, but not concurrently.
// Gate.SetDeadline, Gate.Deadline and the methods of a Binder may be called at
// any time.
package vip
