// Package rpc carries the calls between hosts other than Raft's own: HTTP with JSON bodies on the shared port. A
// package declares each of its calls once, as an [Endpoint] or a [Command], makes it through the [Peers] of a group,
// and registers its handler with a [Router]. [Access] decides which hosts may connect at all.
//
// The package finds the leader, limits the time of a call and carries errors across. It does not repeat a call unless
// the caller asks for that. Handlers are registered before a router serves; all else is safe for concurrent use.
package rpc
