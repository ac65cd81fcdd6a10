// Package netstate reads the kernel's network state over netlink: links, addresses, routes, neighbours, qdiscs and sockets.
// It changes nothing.
package netstate
