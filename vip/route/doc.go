// Package route manages the routes and policy rules that move with a group's VIPs.
//
// [ParseRoute] and [ParseRule] read them in the syntax of ip-route(8), ip-rule(8) and keepalived. A
// [Manager] keeps them in the kernel while this host holds the VIPs.
//
// Everything that this package adds has the routing protocol [Protocol]. Each delete request names that
// protocol, and no request replaces an entry, so the routes and rules of others are never removed.
package route
