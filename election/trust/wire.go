package trust

import (
	"context"
	"net"
	"strings"
)

// ALPN names of the protocols on the peer port.
const (
	Raft    = "vipd-raft/1"    // consensus; between members
	Beats   = "vipd-beats/1"   // batched heartbeats of all groups; between members
	Members = "vipd-members/1" // queries and commands; between members
	Join    = "vipd-join/1"    // a host with a token asks to join
	Form    = "vipd-form/1"    // hosts with the same secret bootstrap a cluster
)

// groupSeparator separates the protocol from the group in an ALPN name.
const groupSeparator = "#"

// InGroup returns the ALPN name of Raft or Members for a group's connections.
// The default group is "".
func InGroup(protocol, group string) string {
	if group == "" {
		return protocol
	}
	return protocol + groupSeparator + group
}

// Spoken splits an ALPN name into protocol and group. It is the inverse of
// [InGroup].
func Spoken(name string) (protocol, group string) {
	protocol, group, _ = strings.Cut(name, groupSeparator)
	return protocol, group
}

// IsRaft reports whether protocol carries Raft RPCs or batched heartbeats.
func IsRaft(protocol string) bool { return protocol == Raft || protocol == Beats }

// Keys holds what a host can present and trust in a handshake. All fields are
// optional.
type Keys struct {
	Member *Credentials // member credentials
	Secret *Credentials // credentials derived from the bootstrap secret
	Root   string       // the fingerprint of the only root that a joining host trusts
}

// Shown returns the credentials to present for an ALPN name, or nil if this
// host does not support that protocol.
func (k Keys) Shown(name string) *Credentials {
	switch protocol, group := Spoken(name); {
	case protocol == Raft, protocol == Members, name == Beats, name == Join:
		return k.Member
	case protocol == Form && group == "":
		return k.Secret
	}
	return nil
}

// Peer identifies the remote end of a connection.
type Peer struct {
	Protocol string
	Group    string   // for Raft and Members; "" is the default group
	Cluster  string   // "" for Form, and for Join on the server side
	ID       string   // member ID; "" if Cluster is ""
	Roots    []string // fingerprints of the roots that the peer's certificate chains to
	Joins    bool     // the peer has a join certificate and is not a member
}

// Wire secures peer connections. Both methods block until the handshake
// completes or ctx is done. After an error the caller must close the
// connection. Errors are worded for operators, and wrap the error of ctx where
// it applies.
//
// A client that the server rejects may only see the error on its first read,
// see [Explain].
type Wire interface {
	// Client does the handshake on a dialled connection.
	Client(ctx context.Context, conn net.Conn, protocol string, keys Keys) (net.Conn, Peer, error)
	// Server does the handshake on an accepted connection.
	Server(ctx context.Context, conn net.Conn, keys Keys) (net.Conn, Peer, error)
}
