// Package inspect validates data from peers and from the disk before Raft or
// its decoder sees it. Raft panics on some malformed input, its decoder
// allocates whatever size a length field claims, and its transport waits
// forever for the rest of a request. The package is stateless and knows nothing
// of the lease rules: data that passes is well formed, but not necessarily
// allowed.
package raftio
