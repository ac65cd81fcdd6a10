package health

import (
	"crypto/tls"
	"fmt"
	"sync/atomic"
)

// clientIdentity is the client certificate of one run of an HTTP probe.
type clientIdentity struct {
	file        string // empty if there is no certificate
	certificate tls.Certificate
	asked       atomic.Bool // the server has asked for one
}

func (t TLS) identity() (*clientIdentity, error) {
	c := &clientIdentity{file: t.Certificate}
	if t.Certificate == "" {
		return c, nil
	}
	var err error
	if c.certificate, err = tls.LoadX509KeyPair(t.Certificate, t.Key); err != nil {
		return nil, fmt.Errorf("the client certificate %s with the key %s: %w", t.Certificate, t.Key, err)
	}
	return c, nil
}

// present returns the certificate even if the server names other CAs, so that the server's log says what is wrong.
func (c *clientIdentity) present(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	c.asked.Store(true)
	return &c.certificate, nil
}

// explain adds the likely cause to a refusal by the server, which often just closes the connection.
func (c *clientIdentity) explain(refusal error) error {
	switch {
	case !c.asked.Load():
		return refusal
	case c.file == "":
		return fmt.Errorf("%w; the server asked for a client certificate: set tls.certificate and tls.key", refusal)
	}
	return fmt.Errorf("%w; the client certificate was %s", refusal, c.file)
}
