package trust

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"
)

// TLS is the [Wire] that the daemon uses.
type TLS struct {
	Now func() time.Time // the wall clock
}

var _ Wire = TLS{}

// Client performs the client handshake. It presents the certificate for
// protocol, except for Join, which needs no client certificate.
func (w TLS) Client(ctx context.Context, conn net.Conn, protocol string, keys Keys) (net.Conn, Peer, error) {
	c, err := w.clientConfig(protocol, keys)
	if err != nil {
		return nil, Peer{}, err
	}
	secure := tls.Client(conn, c)
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, Peer{}, Explain(protocol, handshakeError(err))
	}
	if secure.ConnectionState().NegotiatedProtocol != protocol {
		return nil, Peer{}, &Error{"the server at that address speaks TLS but is not vipd", "check which host has that address"}
	}
	return identifyPeer(secure, keys.Root)
}

// Server performs the server handshake. It presents the certificate for the
// protocol that the client requests.
func (w TLS) Server(ctx context.Context, conn net.Conn, keys Keys) (net.Conn, Peer, error) {
	var unsupported error
	c := w.config()
	c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		own := keys.Shown(soleProtocol(hello.SupportedProtos))
		if own == nil {
			unsupported = Unspoken(hello.SupportedProtos)
			return w.rejectingConfig(), nil
		}
		return w.serverConfig(hello.SupportedProtos[0], own), nil
	}
	secure := tls.Server(conn, c)
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, Peer{}, cmp.Or(unsupported, ExplainCaller(handshakeError(err)))
	}
	return identifyPeer(secure, "")
}

func handshakeError(err error) error { return fmt.Errorf("the handshake failed: %w", err) }

// clientConfig returns the client configuration.
func (w TLS) clientConfig(protocol string, keys Keys) (*tls.Config, error) {
	c := w.config()
	own := keys.Shown(protocol)
	c.NextProtos = []string{protocol}
	if protocol == Join {
		c.InsecureSkipVerify = true //nolint:gosec // only the root's fingerprint is known; verified by [verifyPinned]
		c.VerifyConnection = func(state tls.ConnectionState) error { return verifyPinned(state, keys.Root, c.Time()) }
		return c, nil
	}
	if own == nil {
		return nil, errors.New("this host has no certificate for " + protocol)
	}
	if protocol == Form {
		c.Time = fixedTime
	}
	c.RootCAs = own.pool()
	c.ServerName = serverName(own.cluster)
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own.tlsCertificate(), nil }
	return c, nil
}

// serverConfig returns the server configuration for the protocol that the client
// requested.
func (w TLS) serverConfig(protocol string, own *Credentials) *tls.Config {
	c := w.config()
	c.NextProtos = []string{protocol}
	c.Certificates = []tls.Certificate{*own.tlsCertificate()}
	if protocol == Form {
		c.Time = fixedTime
	}
	if protocol != Join {
		c.ClientAuth = tls.RequireAndVerifyClientCert
		c.ClientCAs = own.pool()
	}
	return c
}

// rejectingConfig returns a configuration that fails every handshake: it shares no
// protocol with any client, and has no certificate for clients that do not use
// ALPN.
func (w TLS) rejectingConfig() *tls.Config {
	c := w.config()
	c.NextProtos = []string{"none"}
	return c
}

// config returns the base configuration. Session tickets are disabled so that
// certificates are verified on every connection. With Go's default curves, each client
// would also generate a P-384 key that no member uses.
func (w TLS) config() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true, Time: func() time.Time { return w.Now().UTC() },
		CurvePreferences: []tls.CurveID{tls.X25519MLKEM768, tls.X25519},
	}
}

// soleProtocol returns the sole element of protocols, or "" if there is not exactly
// one.
func soleProtocol(protocols []string) string {
	if len(protocols) != 1 {
		return ""
	}
	return protocols[0]
}

// verifyPinned verifies that the peer's chain leads to the root with the given
// fingerprint. During a rotation that may be the old root, reached through the
// cross-signed new one.
func verifyPinned(state tls.ConnectionState, root string, now time.Time) error {
	roots := x509.NewCertPool()
	intermediates := x509.NewCertPool()
	for _, c := range state.PeerCertificates {
		if fingerprint(c) == root {
			roots.AddCert(c)
		} else {
			intermediates.AddCert(c)
		}
	}
	_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates, CurrentTime: now})
	return err
}

// identifyPeer returns conn and the peer's identity after a completed handshake. pin
// is the fingerprint of the root that a joining host trusts.
func identifyPeer(conn *tls.Conn, pin string) (net.Conn, Peer, error) {
	state := conn.ConnectionState()
	var peer Peer
	peer.Protocol, peer.Group = Spoken(state.NegotiatedProtocol)
	switch {
	case peer.Protocol == Form, peer.Protocol == Join && pin == "":
		return conn, peer, nil
	case peer.Protocol == Join:
		peer.Roots = []string{pin}
	}
	for _, chain := range state.VerifiedChains {
		peer.Roots = append(peer.Roots, fingerprint(chain[len(chain)-1]))
	}
	var err error
	if peer.Cluster, peer.ID, err = parseIdentity(state.PeerCertificates[0]); err != nil {
		return nil, Peer{}, err
	}
	peer.Joins = isJoinCertificate(state.PeerCertificates[0])
	return conn, peer, nil
}

// serverName returns the DNS name that all certificates of a cluster share and
// that TLS verifies.
func serverName(cluster string) string { return cluster + ".vipd" }

// memberName returns the URI SAN that identifies a member.
func memberName(cluster, id string) *url.URL {
	return &url.URL{Scheme: "vipd", Host: cluster, Path: "/" + id}
}

// parseIdentity extracts the cluster and the member ID from a certificate.
func parseIdentity(c *x509.Certificate) (cluster, id string, err error) {
	if len(c.URIs) == 1 && len(c.URIs[0].Path) > 1 {
		cluster = c.URIs[0].Host
		id = c.URIs[0].Path[1:]
	}
	if !isName(cluster) || !isName(id) || *c.URIs[0] != *memberName(cluster, id) || !slices.Equal(c.DNSNames, []string{serverName(cluster)}) {
		return "", "", errors.New("the certificate names no member of a cluster")
	}
	return cluster, id, nil
}

// isName reports whether s is safe to use in URIs and host names.
func isName(s string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-"
	return s != "" && len(s) <= 63 && strings.Trim(s, allowed) == ""
}
