// Package trust authenticates both ends of a peer connection. It implements the
// cluster's certificate authority (CA), member certificates, join tokens and
// the handshake (TLS 1.3, RFC 8446, with ALPN, RFC 7301, to select the
// protocol).
//
// The package only establishes identity. Package election decides whether a
// host is currently a member and which tokens are valid. It also persists what
// this package creates: the [Authority] in the replicated state, and a member's
// [Credentials] next to its identity. Package trusttest provides a [Wire]
// without cryptography for tests and simulations.
//
// All functions are safe for concurrent use. Only the handshakes of a [Wire]
// block.
package trust
