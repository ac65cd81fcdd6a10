// Package recovery turns a stopped member into the only member of a new cluster after a permanent loss of the quorum.
// It works on the data directory while no daemon runs, so a [Recovery] is for one goroutine.
package recovery
