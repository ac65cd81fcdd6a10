// Package control is the operator API: HTTP/1.1 with JSON bodies on a Unix
// socket. It contains the server, and the client that the commands use.
//
// A client cannot disturb the daemon: bodies, headers, connections and
// durations are limited. Every request gets a response, and every error is one
// sentence with a hint and an exit code. At most one process serves a socket at
// a time.
//
// The package makes no decisions: routes.go declares each route, and the daemon
// supplies a [Handler] for it. The socket's permissions determine who may send read-only queries:
// its owner and the group vipd. Only root and the daemon's own user may send
// commands that change state ("orders" in the API's names); the server checks
// the peer credentials of each connection.
//
// The package also serves, to any client on the network, the load balancer
// health probe and the admin endpoint.
//
// All functions are safe for concurrent use.
package control
