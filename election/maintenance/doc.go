// Package maintenance records what an operator has ordered for a group: a stop of its service, a freeze, and a
// scheduled switchover. It also keeps on disk whether vipd manages the service on this host. The daemon carries the
// orders out.
//
// The methods of [Orders] are safe for concurrent use.
package maintenance
