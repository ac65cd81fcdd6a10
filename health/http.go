package health

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/vipd/vipd/internal/redact"
)

// HTTP checks the response to a GET request. Each run opens a new connection
// and sends one request. It uses no proxy and follows no redirects.
type HTTP struct {
	// URL begins with http:// or https:// and names a host.
	URL string
	// Expect lists the status codes that count as healthy; empty means 200 to
	// 399.
	Expect []StatusRange
	// Body must occur in the first 64 KiB of the response body. If Body is empty, the response body
	// is not read.
	Body string
	// Host is the Host header; empty means the host of the URL.
	Host string
	// TLS is for https only.
	TLS TLS
}

// StatusRange is an inclusive range of HTTP status codes.
type StatusRange struct{ First, Last int }

// TLS says how an HTTP probe verifies the server, and how it identifies itself.
type TLS struct {
	// CA is a PEM file of trusted certificates, read on every run. Empty means
	// the system's trust store.
	CA string
	// ServerName is the name in the server's certificate; empty means the host in the URL.
	ServerName string
	// Insecure accepts any certificate.
	Insecure bool
	// Certificate and Key are PEM files with a client certificate and its private key, read on every run.
	// Empty means none.
	Certificate, Key string
}

// String returns 200 or 200-399.
func (s StatusRange) String() string {
	if s.First == s.Last {
		return fmt.Sprint(s.First)
	}
	return fmt.Sprintf("%d-%d", s.First, s.Last)
}

// redact removes from text the parts of the URL that may hold a secret.
func (h HTTP) redact(text string) string {
	var pairs []string
	for _, part := range redact.URLParts(h.URL) {
		pairs = append(pairs, part.Text, part.Shown)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// try makes one request. Its error never contains those parts, even if the server echoes them.
func (h HTTP) try(ctx context.Context) error {
	err := h.get(ctx)
	if err != nil && h.redact(err.Error()) != err.Error() {
		return errors.New(h.redact(err.Error()))
	}
	return err
}

func (h HTTP) get(ctx context.Context) error {
	config, err := h.TLS.config()
	if err != nil {
		return err
	}
	client, err := h.TLS.identity()
	if err != nil {
		return err
	}
	config.GetClientCertificate = client.present
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, h.URL, http.NoBody)
	if err != nil {
		return err
	}
	request.Header.Set("User-Agent", "vipd")
	if h.Host != "" {
		request.Host = h.Host
	}
	// Use the transport alone, since http.Client would follow redirects.
	transport := &http.Transport{
		DialContext: connect, TLSClientConfig: config, DisableKeepAlives: true,
		DisableCompression: true, MaxResponseHeaderBytes: 64 << 10,
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return fmt.Errorf("%s: %w", h, client.explain(readableError(err)))
	}
	defer response.Body.Close()
	if err := h.checkStatus(response.StatusCode); err != nil {
		if response.StatusCode == http.StatusBadRequest { // nginx refuses a certificate only after the handshake
			return client.explain(err)
		}
		return err
	}
	return h.checkBody(response.Body)
}

// readableError replaces io.EOF, the one net/http error that means nothing to an
// operator.
func readableError(err error) error {
	if errors.Is(err, io.EOF) {
		return errors.New("the server closed the connection without an answer")
	}
	return err
}

func (h HTTP) checkStatus(status int) error {
	expect := h.Expect
	if len(expect) == 0 {
		expect = []StatusRange{{200, 399}}
	}
	if slices.ContainsFunc(expect, func(s StatusRange) bool { return s.First <= status && status <= s.Last }) {
		return nil
	}
	texts := make([]string, 0, len(expect))
	for _, s := range expect {
		texts = append(texts, s.String())
	}
	return fmt.Errorf("status %d, expected %s", status, strings.Join(texts, ", "))
}

func (h HTTP) checkBody(body io.Reader) error {
	const (
		most  = 64 << 10
		shown = 60
	)
	if h.Body == "" {
		return nil
	}
	text, err := io.ReadAll(io.LimitReader(body, most))
	if err != nil {
		return fmt.Errorf("read the body of %s: %w", h.URL, err)
	}
	if bytes.Contains(text, []byte(h.Body)) {
		return nil
	}
	text = []byte(h.redact(string(text))) // before the cut, which could leave half of a secret
	return fmt.Errorf("the body does not contain %q; it begins with %q", h.Body, text[:min(len(text), shown)])
}

func (t TLS) config() (*tls.Config, error) {
	config := &tls.Config{ServerName: t.ServerName, InsecureSkipVerify: t.Insecure} //nolint:gosec // the operator says so
	if t.CA == "" {
		return config, nil
	}
	pem, err := os.ReadFile(t.CA)
	if err != nil {
		return nil, err
	}
	config.RootCAs = x509.NewCertPool()
	if !config.RootCAs.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s holds no certificate in PEM form", t.CA)
	}
	return config, nil
}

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
