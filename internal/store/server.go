package store

import (
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// Port is the TCP port of a `vipd witness serve`.
const Port = "7610"

// openServer configures s for one cluster's namespace on a `vipd witness
// serve`.
func (s *Store) openServer(u *url.URL, file string) error {
	if _, err := parameters(u); err != nil {
		return err
	}
	cluster, err := checkedPath(u, u.Path)
	if err != nil {
		return err
	}
	if u.Hostname() == "" || strings.Count(cluster, "/") != 1 {
		return hint.New(u.Redacted()+" is not the URL of a store", "write it as vipd://w.example.com/shop: `vipd witness token create shop` shows it")
	}
	create := "run `vipd witness token create " + strings.Trim(cluster, "/") +
		"` on the machine of the store, and write token = … into the file that witness.credentials_file names"
	port := u.Port()
	if port == "" {
		port = Port
	}
	s.base = "https://" + net.JoinHostPort(u.Hostname(), port) + "/" + cluster
	s.sign = func(r *http.Request, _ [32]byte, k keys, _ time.Time) error {
		t, _ := ParseToken(k["token"]) // checked by readKeys
		r.Header.Set("Authorization", "Bearer "+hex.EncodeToString(t.Secret[:]))
		return nil
	}
	s.remedies = remedies{missing: create, keys: "the token is that of another cluster, or was replaced: " + create, permissions: create, trust: create}
	if file == "" {
		return hint.New(u.Redacted()+" needs a token", create)
	}
	s.keys, err = newKeyring(file, []string{"token"}, provider{advice: create})
	s.transport.TLSClientConfig = &tls.Config{
		MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, //nolint:gosec // the next line verifies
		VerifyConnection: func(c tls.ConnectionState) error { return s.verify(c, u.Hostname()) },
	}
	return err
}

// verify checks the server's certificate against the token.
func (s *Store) verify(c tls.ConnectionState, host string) error {
	k, err := s.keys.read()
	if err != nil {
		return err
	}
	t, err := ParseToken(k["token"])
	if err == nil {
		err = t.verify(c.PeerCertificates, host)
	}
	if err != nil {
		return &tls.CertificateVerificationError{
			UnverifiedCertificates: c.PeerCertificates,
			Err:                    fmt.Errorf("this is not the server that has made the token: %w", err),
		}
	}
	return nil
}
