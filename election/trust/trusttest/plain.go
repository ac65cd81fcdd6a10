// Package trusttest provides a [trust.Wire] without cryptography, for tests and
// simulations that open many connections. It accepts and rejects the same hosts
// as TLS, with the same errors, but believes whatever the peer claims.
package trusttest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/vipd/vipd/election/trust"
)

// Plain is a plaintext [trust.Wire]. Each side sends one message with its
// identity and trusted roots, and both sides reach the same verdict.
type Plain struct {
	Now func() time.Time // the wall clock
}

var _ trust.Wire = Plain{}

// Alerts of RFC 8446, section 6.2.
const (
	badCertificate        tls.AlertError = 42
	expiredCertificate    tls.AlertError = 45
	unknownCA             tls.AlertError = 48
	noApplicationProtocol tls.AlertError = 120
)

// Client sends its handshake message first. As with TLS, a rejection by the
// server only arrives with the first read; [trust.Explain] translates it.
func (w Plain) Client(ctx context.Context, conn net.Conn, protocol string, keys trust.Keys) (net.Conn, trust.Peer, error) {
	ours, err := w.clientHello(protocol, keys)
	if err != nil {
		return nil, trust.Peer{}, err
	}
	var theirs hello
	err = withContext(ctx, conn, func() error {
		if err := write(conn, ours); err != nil {
			return err
		}
		return read(conn, &theirs)
	})
	if err == nil {
		err = verifyServer(ours, theirs)
	}
	if err != nil {
		return nil, trust.Peer{}, trust.Explain(protocol, err)
	}
	if err := verifyClient(ours, theirs); err != nil {
		conn = rejectedConn{conn, remoteAlert(alertOf(err))}
	}
	return conn, ours.peer(theirs), nil
}

// Server reads the client's handshake message and replies with its own.
func (w Plain) Server(ctx context.Context, conn net.Conn, keys trust.Keys) (net.Conn, trust.Peer, error) {
	var ours, theirs hello
	err := withContext(ctx, conn, func() error {
		if err := read(conn, &theirs); err != nil {
			return err
		}
		ours = w.serverHello(theirs.Protocol, keys)
		return write(conn, ours)
	})
	switch {
	case err != nil:
	case ours.Protocol == "":
		err = trust.Unspoken([]string{theirs.Protocol})
	case verifyServer(theirs, ours) != nil:
		err = remoteAlert(badCertificate)
	default:
		err = verifyClient(theirs, ours)
	}
	if err != nil {
		return nil, trust.Peer{}, trust.ExplainCaller(err)
	}
	return conn, ours.peer(theirs), nil
}

// withContext runs do, which uses conn, and interrupts it when ctx is done.
func withContext(ctx context.Context, conn net.Conn, do func() error) error {
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	err := do()
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("the handshake failed: %w", err)
	}
	return nil
}

// hello is the handshake message: one side's identity and trusted roots.
type hello struct {
	Protocol string   `json:"protocol"` // "" if this side does not support the protocol
	Cluster  string   `json:"cluster,omitempty"`
	ID       string   `json:"id,omitempty"`
	Vouchers []string `json:"vouchers,omitempty"`
	Trusts   []string `json:"trusts,omitempty"`
	Joins    bool     `json:"joins,omitempty"`

	Begins time.Time `json:"begins,omitzero"` // NotBefore; Ends is NotAfter
	Ends   time.Time `json:"ends,omitzero"`
	Now    time.Time `json:"now,omitzero"`
}

func (w Plain) clientHello(protocol string, keys trust.Keys) (hello, error) {
	if protocol == trust.Join {
		return hello{Protocol: protocol, Trusts: []string{keys.Root}, Now: w.Now()}, nil
	}
	p := w.serverHello(protocol, keys)
	if p.Protocol == "" {
		return p, errors.New("this host has no certificate for " + protocol)
	}
	return p, nil
}

func (w Plain) serverHello(protocol string, keys trust.Keys) hello {
	own := keys.Shown(protocol)
	if own == nil {
		return hello{}
	}
	p := hello{Protocol: protocol, Cluster: own.Cluster(), ID: own.ID(), Vouchers: own.Vouchers(), Trusts: own.Roots(), Joins: own.Joins()}
	if protocol != trust.Form {
		p.Begins = own.Begins()
		p.Ends = own.Ends()
		p.Now = w.Now()
	}
	return p
}

// verifyServer returns the client's reason to reject the server, or nil.
func verifyServer(client, server hello) error {
	if server.Protocol != client.Protocol {
		return remoteAlert(noApplicationProtocol)
	}
	return client.verify(server)
}

// verifyClient returns the server's reason to reject the client, or nil.
func verifyClient(client, server hello) error {
	if server.Protocol == trust.Join {
		return nil
	}
	return server.verify(client)
}

func (p hello) verify(other hello) error {
	switch {
	case len(p.trustedRoots(other)) == 0:
		return x509.UnknownAuthorityError{}
	case p.Now.Before(other.Begins):
		return validityError("current time %s is before %s", p.Now, other.Begins)
	case p.Now.After(other.Ends):
		return validityError("current time %s is after %s", p.Now, other.Ends)
	}
	return nil
}

// trustedRoots returns the roots that other chains to and p trusts.
func (p hello) trustedRoots(other hello) []string {
	var roots []string
	for _, root := range other.Vouchers {
		if slices.Contains(p.Trusts, root) {
			roots = append(roots, root)
		}
	}
	return roots
}

func (p hello) peer(other hello) trust.Peer {
	var peer trust.Peer
	peer.Protocol, peer.Group = trust.Spoken(p.Protocol)
	if p.Protocol != trust.Form && len(other.Vouchers) > 0 {
		peer.Cluster = other.Cluster
		peer.ID = other.ID
		peer.Roots = p.trustedRoots(other)
		peer.Joins = other.Joins
	}
	return peer
}

// validityError returns the crypto/x509 error for a certificate outside its validity
// period.
func validityError(format string, now, limit time.Time) error {
	return x509.CertificateInvalidError{Reason: x509.Expired, Detail: fmt.Sprintf(format, now.UTC().Format(time.RFC3339), limit.Format(time.RFC3339))}
}

// alertOf returns the alert that a server would send for err.
func alertOf(err error) tls.AlertError {
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return unknownCA
	}
	return expiredCertificate
}

// remoteAlert returns the error of crypto/tls for an alert from the other side.
func remoteAlert(alert tls.AlertError) error { return &net.OpError{Op: "remote error", Err: alert} }

// rejectedConn is a connection whose server has sent an alert.
type rejectedConn struct {
	net.Conn
	err error
}

// Read returns the alert as an error.
func (c rejectedConn) Read([]byte) (int, error) { return 0, c.err }
