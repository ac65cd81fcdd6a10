// Package switchover moves the lease from the leader to another member. A [Mover] chooses the successor, lets it
// prepare, and hands over. The daemon decides when to do so, and stops the service in between. Package lease ensures
// that the two gates are never open together.
//
// The methods of a Mover are safe for concurrent use. T is the failure detection timeout.
package switchover
