package store

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// Store is a container of registers. All members of a cluster use the same URL
// for it.
type Store struct {
	base string // URL prefix of the registers
	sign signer
	keys *keyring

	transport *http.Transport
	remedies  remedies
	skew      atomic.Int64 // the store's clock offset in nanoseconds, learned from a rejected request

	mu        sync.Mutex
	registers map[string]*warmRegister // by name
}

// A signer authenticates a request. payload is the SHA-256 of the body.
type signer func(r *http.Request, payload [32]byte, k keys, now time.Time) error

// Open returns the store that a URL names:
//
//	azure://ACCOUNT/CONTAINER[/PREFIX]   Azure Blob Storage
//	s3://BUCKET[/PREFIX]?region=REGION   Amazon S3, and others with &endpoint=URL
//	vipd://HOST[:PORT]/CLUSTER           a `vipd witness serve`
//
// Members authenticate with the keys in credentialsFile, see [readKeys], or
// without one with their virtual machine's Azure or AWS identity. Open reads
// the file but does not contact the store.
func Open(location, credentialsFile string) (*Store, error) {
	return open(location, credentialsFile, (&net.Dialer{Timeout: connectTimeout}).DialContext)
}

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// open is like Open, and uses dial to reach the credential services.
func open(location, file string, dial dialer) (*Store, error) {
	u, err := url.Parse(location)
	if err != nil {
		return nil, hint.Explain(err, fmt.Sprintf("%q is not the URL of a store", location), urlFormsHint)
	}
	s := &Store{transport: newTransport(), registers: make(map[string]*warmRegister)}
	switch u.Scheme {
	case "azure":
		err = s.openAzure(u, file, dial)
	case "s3":
		err = s.openS3(u, file, dial)
	case "vipd":
		err = s.openServer(u, file)
	default:
		err = hint.New(fmt.Sprintf("%q is not the URL of a store", location), urlFormsHint)
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

const urlFormsHint = "write azure://ACCOUNT/CONTAINER, s3://BUCKET?region=REGION or vipd://HOST/CLUSTER"

const (
	connectTimeout = 10 * time.Second // for TCP and again for TLS; both outlive their request
	requestTimeout = 30 * time.Second // upper limit, whatever the caller's context allows
	idleTimeout    = 90 * time.Second
)

// newTransport returns a transport whose idle timeout exceeds the members'
// polling interval, so that an urgent write need not wait for a handshake.
// HTTP/2 is disabled, so that a request that times out closes its connection
// and the next one gets a fresh one.
func newTransport() *http.Transport {
	return &http.Transport{
		Proxy:                  http.ProxyFromEnvironment,
		TLSClientConfig:        &tls.Config{MinVersion: tls.VersionTLS12},
		TLSNextProto:           map[string]func(string, *tls.Conn) http.RoundTripper{},
		DisableCompression:     true,
		MaxIdleConnsPerHost:    writers,
		IdleConnTimeout:        idleTimeout,
		DialContext:            (&net.Dialer{Timeout: connectTimeout}).DialContext,
		TLSHandshakeTimeout:    connectTimeout,
		MaxResponseHeaderBytes: 16 << 10,
	}
}

// Register returns the named register. The name consists of lowercase letters,
// digits and hyphens.
func (s *Store) Register(name string) Register {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.registers[name] == nil {
		s.registers[name] = newWarmRegister(s, s.base+name)
	}
	return s.registers[name]
}

// Close closes idle connections and stops keeping them warm until the next
// request.
func (s *Store) Close() {
	s.transport.CloseIdleConnections()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.registers {
		r.close()
	}
}

// parameters returns a URL's query parameters, and rejects any that are not in
// known.
func parameters(u *url.URL, known ...string) (url.Values, error) {
	values := u.Query()
	for name := range values {
		if !slices.Contains(known, name) {
			return nil, hint.New(fmt.Sprintf("%s has no parameter %q", u.Redacted(), name), urlFormsHint)
		}
	}
	return values, nil
}

// checkedPath normalizes text to end in a slash, and rejects characters that would
// need escaping in URLs or signatures.
func checkedPath(u *url.URL, text string) (string, error) {
	p := strings.Trim(text, "/") + "/"
	if !regexp.MustCompile(`^([A-Za-z0-9_~-][A-Za-z0-9._~-]*/)+$`).MatchString(p) {
		return "", hint.New(fmt.Sprintf("%s is not the URL of a store", u.Redacted()), urlFormsHint+"; names have letters, digits, dots, hyphens and underscores")
	}
	return p, nil
}

// endpoint returns the endpoint parameter without a trailing slash, or the
// given default if it is absent.
func endpoint(values url.Values, otherwise string) (string, error) {
	text := values.Get("endpoint")
	if text == "" {
		return otherwise, nil
	}
	u, err := url.Parse(text)
	isHTTP := err == nil && u.Host != "" && (u.Scheme == "https" || u.Scheme == "http")
	if !isHTTP || u.RawQuery != "" || u.User != nil {
		return "", hint.New(fmt.Sprintf("endpoint %q is not the URL of a server", text), "write it as https://store.example.com:9000")
	}
	return strings.TrimSuffix(text, "/"), nil
}
