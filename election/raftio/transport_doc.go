// Package transport carries Raft RPCs between members. It is wire-compatible
// with raft.NetworkTransport, but that keeps 256 KiB per connection. A member
// of twenty groups has over a hundred connections, and most requests are under
// 200 bytes.
package raftio
