// Package netstate reads the kernel's network state over netlink: links, addresses, routes, neighbours, qdiscs and sockets.
// It also has the netlink sockets with which other packages watch and change that state.
package netstate
