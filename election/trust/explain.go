package trust

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"syscall"
)

// Error is an authentication failure between two hosts, with a hint for the
// operator.
type Error struct{ message, hint string }

// Error says what is wrong.
func (e *Error) Error() string { return e.message }

// Hint says what the operator can do.
func (e *Error) Hint() string { return e.hint }

// ErrGone means that a client disconnected during the handshake, as port
// scanners and health probes do.
var ErrGone = errors.New("the caller went away")

// ErrNotOfCluster means that the server's certificate does not chain to a
// trusted root.
var ErrNotOfCluster = &Error{
	"the remote host is not in this cluster",
	"check which host has that address; if this host was removed from the cluster, `vipd leave` resets it, and then it may join again, with a token",
}

// ErrLostData means that the host at a member's address belongs to no cluster.
// If it is that member, its disk was wiped or replaced.
var ErrLostData = &Error{
	"the remote host belongs to no cluster",
	"if a member lives there, it has lost its data, and joins again: `vipd token create` on a member prints the command to run there",
}

// ErrTakenForMember means that a peer connected to this host as if it were a
// member, but this host belongs to no cluster.
var ErrTakenForMember = &Error{
	"the caller knows this host as a member of its cluster, and this host belongs to none",
	"if it has lost its data, it joins again: `vipd token create` on a member prints the command to run here",
}

// Alerts of RFC 8446, section 6.2.
const (
	badCertificate        tls.AlertError = 42
	expiredCertificate    tls.AlertError = 45
	unknownCA             tls.AlertError = 48
	versionNotSupported   tls.AlertError = 70
	noApplicationProtocol tls.AlertError = 120
)

const sameVersion = "install the same version of vipd on all hosts"

// Explain translates a client-side error on a connection for protocol into a
// message for the operator. Unknown errors are returned unchanged.
//
// Errors from Client are already translated. Call Explain on the first read
// too: in TLS 1.3 the client's handshake completes before the server has
// verified the client certificate, so a rejection only arrives with that read.
func Explain(protocol string, err error) error {
	if isUntrusted(err) {
		return untrustedServerError(protocol)
	}
	if e := validityError(err, "the remote host"); e != nil {
		return e
	}
	_, garbage := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case garbage, isRemoteAlert(err, versionNotSupported):
		return &Error{"what answers there does not speak TLS 1.3", "is it vipd, and of the same version as here?"}
	case isRemoteAlert(err, noApplicationProtocol) && protocol == Form:
		return &Error{"the remote host is still starting, or has no bootstrap secret", "if this lasts, give it the same cluster.secret_file as here"}
	case isRemoteAlert(err, noApplicationProtocol) && protocol == Join: // the token proves that a cluster exists
		return &Error{"the remote host belongs to no cluster", "name a host that is a member, as the one on which the token was made; if it is one, " + sameVersion}
	case isRemoteAlert(err, noApplicationProtocol) && strings.Contains(protocol, groupSeparator):
		return &Error{"the remote host does not support groups", sameVersion}
	case isRemoteAlert(err, noApplicationProtocol):
		return ErrLostData
	case isRemoteAlert(err, unknownCA, badCertificate):
		return &Error{"the remote host does not trust the certificate of this one", "are both of the same cluster, and not removed from it? its log says more"}
	case isRemoteAlert(err, expiredCertificate):
		return &Error{"the remote host thinks that the certificate of this one has expired or is not yet valid", clockHint}
	}
	return err
}

// untrustedServerError returns the error for a server whose certificate is not trusted for
// protocol.
func untrustedServerError(protocol string) error {
	switch protocol {
	case Join:
		return &Error{
			"the token is not for the cluster of the remote host",
			"make the token on a member of the cluster that this host shall join; one that was made before `vipd rotate` is no longer valid",
		}
	case Form:
		return &Error{"the remote host has another bootstrap secret", "give all hosts the same cluster.secret_file; `sha256sum` compares them"}
	}
	return ErrNotOfCluster
}

// ExplainCaller translates a server-side handshake error into a message for the
// operator. It returns [ErrGone] if the client disconnected without an alert.
func ExplainCaller(err error) error {
	if isUntrusted(err) {
		return &Error{"the caller is not of this cluster", "a host that was reinstalled must join again"}
	}
	if e := validityError(err, "the caller"); e != nil {
		return e
	}
	if header, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		if string(header.RecordHeader[:4]) == "vipd" {
			return &Error{"the caller runs a version of vipd without TLS", sameVersion}
		}
		return &Error{"the caller does not speak TLS", "only hosts with vipd should be able to reach this port"}
	}
	if isRemoteAlert(err, badCertificate, unknownCA, expiredCertificate) {
		return &Error{
			"the caller does not trust the certificate of this host",
			"it is of another cluster, has a token for another one or another secret, or its clock is wrong; its own message says which",
		}
	}
	if isAny(err, io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE, net.ErrClosed) {
		return ErrGone
	}
	return err
}

// Unspoken returns the server-side error for a client that offers only
// unsupported ALPN protocols.
func Unspoken(protocols []string) error {
	if len(protocols) == 1 {
		protocol, _ := Spoken(protocols[0])
		protocols = []string{protocol}
	}
	switch {
	case slices.Equal(protocols, []string{Form}):
		return &Error{
			"the caller wants to form a cluster, and this host is still starting or has no secret",
			"if this lasts, give all hosts the same cluster.secret_file, or none",
		}
	case IsRaft(soleProtocol(protocols)):
		return ErrTakenForMember
	case slices.Equal(protocols, []string{Members}), slices.Equal(protocols, []string{Join}):
		return &Error{
			"the caller expects a cluster member, but this host belongs to no cluster",
			"if it is to be one, `vipd token create` on a member prints the command to run here",
		}
	}
	return &Error{fmt.Sprintf("the caller offers no protocol that this version of vipd supports: %.80s", fmt.Sprintf("%q", protocols)), sameVersion}
}

const clockHint = "compare `date -u` on the two hosts, and have the clocks set by NTP (`timedatectl`)"

// validityError translates the error for an expired or not yet valid certificate. It
// returns nil for any other error.
func validityError(err error, whose string) error {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	if !ok || invalid.Reason != x509.Expired {
		return nil
	}
	return &Error{
		fmt.Sprintf("the certificate of %s has expired or is not yet valid: %s", whose, invalid.Detail),
		clockHint + "; a member renews its certificate as soon as its clock is correct, and a host that has not joined within a day needs a new token",
	}
}

// isUntrusted reports whether err means that a certificate has no trusted root or
// belongs to another cluster.
func isUntrusted(err error) bool {
	_, unknown := errors.AsType[x509.UnknownAuthorityError](err)
	_, other := errors.AsType[x509.HostnameError](err)
	return unknown || other
}

// isRemoteAlert reports whether the peer sent one of these TLS alerts. It compares
// strings because crypto/tls does not export the alert type that it wraps.
func isRemoteAlert(err error, alerts ...tls.AlertError) bool {
	remote, ok := errors.AsType[*net.OpError](err)
	return ok && remote.Op == "remote error" && slices.ContainsFunc(alerts, func(a tls.AlertError) bool { return remote.Err.Error() == a.Error() })
}

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}
