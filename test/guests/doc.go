// Package guests tests fencing by watchdog on real kernels: two guests under QEMU share a disk, and a witness runs
// beside them. Run it with tools/watchdogs.
package guests
