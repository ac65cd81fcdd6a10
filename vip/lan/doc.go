// Package ping sends ICMP echo requests, as ping(8) does (RFC 792, RFC 4443).
// It detects MTU black holes and lets callers measure round-trip times. It can
// tell nothing about the path to a host that drops echo requests.
//
// The package needs CAP_NET_RAW. Its functions act on the network namespace of
// the calling thread.
package lan
