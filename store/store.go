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

	"github.com/vipd/vipd/hint"
)

// Store is a place for registers. All members of a cluster name the place by the same URL.
type Store struct {
	base string // the URL of a register is this and the register's name
	sign signer
	keys *keyring

	transport *http.Transport
	remedies  remedies
	skew      atomic.Int64 // how far the clock of the store is ahead, in nanoseconds, once it has refused a request for that

	mu        sync.Mutex
	registers map[string]*warmRegister // by name
}

// A signer completes a request so that the store accepts it. payload is the SHA-256 of the body.
type signer func(r *http.Request, payload [32]byte, k keys, now time.Time) error

// Open returns the store that a URL names:
//
//	azure://ACCOUNT/CONTAINER[/PREFIX]            Azure Blob Storage
//	s3://BUCKET[/PREFIX]?region=REGION            Amazon S3, and others with &endpoint=URL
//	vipd://HOST[:PORT]/CLUSTER                    a `vipd witness serve`
//
// The members prove who they are with the keys in a file, see [readKeys], or without a file by the
// identity that Azure or AWS gives their virtual machine. Open reads the file, and does not call
// the store.
func Open(location, credentialsFile string) (*Store, error) {
	return open(location, credentialsFile, (&net.Dialer{Timeout: connectTimeout}).DialContext)
}

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// open is Open. It reaches every service that gives out credentials by dial.
func open(location, file string, dial dialer) (*Store, error) {
	u, err := url.Parse(location)
	if err != nil {
		return nil, hint.Explain(err, fmt.Sprintf("%q is not the URL of a store", location), forms)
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
		err = hint.New(fmt.Sprintf("%q is not the URL of a store", location), forms)
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

const forms = "write azure://ACCOUNT/CONTAINER, s3://BUCKET?region=REGION or vipd://HOST/CLUSTER"

const (
	connectTimeout = 10 * time.Second // for TCP, and again for TLS: both go on after their request has ended
	requestTimeout = 30 * time.Second // whatever the context of the caller allows
	idleTimeout    = 90 * time.Second
)

// newTransport returns a transport that keeps connections open longer than members are silent in
// quiet times, so that a write in an emergency need not wait for a handshake. There is no HTTP/2:
// a request that has run out of time closes its connection, and the next request gets another one.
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

// Register returns the register with a name. The name has small letters, digits and hyphens.
func (s *Store) Register(name string) Register {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.registers[name] == nil {
		s.registers[name] = newWarmRegister(s, s.base+name)
	}
	return s.registers[name]
}

// Close closes the connections that are idle, and keeps none open until the next request.
func (s *Store) Close() {
	s.transport.CloseIdleConnections()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.registers {
		r.close()
	}
}

// parameters returns the parameters of a URL. Only those in known may be there.
func parameters(u *url.URL, known ...string) (url.Values, error) {
	values := u.Query()
	for name := range values {
		if !slices.Contains(known, name) {
			return nil, hint.New(fmt.Sprintf("%s has no parameter %q", u.Redacted(), name), forms)
		}
	}
	return values, nil
}

// path returns a path that ends in a slash. The path needs no escapes in URLs and signatures.
func path(u *url.URL, text string) (string, error) {
	p := strings.Trim(text, "/") + "/"
	if !regexp.MustCompile(`^([A-Za-z0-9_~-][A-Za-z0-9._~-]*/)+$`).MatchString(p) {
		return "", hint.New(fmt.Sprintf("%s is not the URL of a store", u.Redacted()), forms+"; names have letters, digits, dots, hyphens and underscores")
	}
	return p, nil
}

// endpoint returns the parameter of that name without a slash at the end, or otherwise.
func endpoint(values url.Values, otherwise string) (string, error) {
	text := values.Get("endpoint")
	if text == "" {
		return otherwise, nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" || u.RawQuery != "" || u.User != nil {
		return "", hint.New(fmt.Sprintf("endpoint %q is not the URL of a server", text), "write it as https://store.example.com:9000")
	}
	return strings.TrimSuffix(text, "/"), nil
}
