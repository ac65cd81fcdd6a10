// Package peerport connects the hosts. Each host has one peer port for Raft, member
// RPCs and join requests. A [Port] authenticates each client with TLS,
// authorizes it, and hands the connection to the component that serves its
// protocol. The resources that an unauthenticated client can consume are
// bounded.
package peerport
