// Package raftio is what lies between hashicorp/raft and the outside: its [Transport], the checks of its input, and its
// logger.
//
// Raft panics on some malformed input, its decoder allocates whatever size a length field claims, and its own transport
// waits forever for the rest of a request. So data from peers and from the disk is checked before Raft sees it. The
// checks know nothing of the lease rules: data that passes is well formed, but not necessarily allowed.
package raftio
