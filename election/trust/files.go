package trust

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"

	"github.com/vipd/vipd/internal/hint"
)

// Files names the operator-supplied TLS files for the monitoring endpoint. They
// are unrelated to the cluster's CA. The zero value disables TLS.
type Files struct {
	Certificate string // PEM server certificate, followed by any intermediates
	Key         string // PEM private key
	ClientCA    string // PEM roots for client certificates; "" admits every client
}

// Server returns the server configuration, or nil if TLS is disabled. The files
// are read for each connection, so a renewed certificate takes effect
// immediately.
func (f Files) Server() *tls.Config {
	if f == (Files{}) {
		return nil
	}
	return &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return f.read() }}
}

// Check returns an error if the files cannot be loaded.
func (f Files) Check() error {
	if f == (Files{}) {
		return nil
	}
	_, err := f.read()
	return err
}

func (f Files) read() (*tls.Config, error) {
	own, err := tls.LoadX509KeyPair(f.Certificate, f.Key)
	if err != nil {
		return nil, hint.Add(fmt.Errorf("the certificate %s with the key %s: %w", f.Certificate, f.Key, err),
			"both must be files in PEM form, which the user that runs vipd may read")
	}
	c := &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{own}}
	if f.ClientCA == "" {
		return c, nil
	}
	roots, err := os.ReadFile(f.ClientCA)
	c.ClientCAs = x509.NewCertPool()
	if err == nil && !c.ClientCAs.AppendCertsFromPEM(roots) {
		err = errors.New("there is no certificate in PEM form")
	}
	if err != nil {
		return nil, hint.Add(fmt.Errorf("the roots of the clients in %s: %w", f.ClientCA, err), "write the path of a file with lines -----BEGIN CERTIFICATE-----")
	}
	c.ClientAuth = tls.RequireAndVerifyClientCert
	return c, nil
}
