package store_test

import (
	"context"
	"crypto/md5"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/store"
)

// cloud is a small store that speaks as Azure and S3 do, and has the faults that it is told to have.
type cloud struct {
	codes   codes
	refuses func(*http.Request, []byte) string // returns what is wrong with the signature
	fault   fault

	mu      sync.Mutex
	objects map[string]string // by path
	upload  sync.Mutex        // held during an upload by a cloud that locks
}

// codes are the errors of a cloud.
type codes struct{ none, exists, other string }

type fault int

const (
	healthy fault = iota
	checksBeforeTheBody
	ignoresIfMatch
	ignoresIfNoneMatch
	locksWhileUploading
	bringsBack
	checksWithoutLock
	refusesAndWrites
)

func tag(content string) string { return fmt.Sprintf(`"%x"`, md5.Sum([]byte(content))) }

func (c *cloud) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if c.fault == locksWhileUploading && r.Method == http.MethodPut {
		c.upload.Lock()
		defer c.upload.Unlock()
	}
	early := c.objection(r)
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	if why := c.refuses(r, body); why != "" {
		c.fail(w, http.StatusForbidden, why)
		return
	}
	if c.fault == checksWithoutLock {
		early = c.objection(r)
		time.Sleep(time.Millisecond)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	content, there := c.objects[r.URL.Path]
	switch r.Method {
	case http.MethodGet:
		w.Header().Set("ETag", tag(content))
		switch {
		case !there:
			c.fail(w, http.StatusNotFound, c.codes.none)
		case r.Header.Get("If-None-Match") == tag(content):
			w.WriteHeader(http.StatusNotModified)
		default:
			fmt.Fprint(w, content)
		}
	case http.MethodDelete:
		delete(c.objects, r.URL.Path)
		w.WriteHeader(http.StatusNoContent)
	case http.MethodPut:
		why := early
		if (c.fault != checksBeforeTheBody || len(body) < store.Bulk/2) && c.fault != checksWithoutLock {
			why = c.objectionTo(r, content, there)
		}
		if why == "" || c.fault == refusesAndWrites {
			c.objects[r.URL.Path] = string(body)
		}
		if why != "" {
			c.fail(w, http.StatusPreconditionFailed, why)
			return
		}
		w.Header().Set("ETag", tag(string(body)))
		w.WriteHeader(http.StatusCreated)
	}
}

func (c *cloud) objection(r *http.Request) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	content, there := c.objects[r.URL.Path]
	return c.objectionTo(r, content, there)
}

func (c *cloud) objectionTo(r *http.Request, content string, there bool) string {
	match, none := r.Header.Get("If-Match"), r.Header.Get("If-None-Match")
	switch {
	case there && none == "*" && c.fault != ignoresIfNoneMatch:
		return c.codes.exists
	case match != "" && there && match != tag(content) && c.fault != ignoresIfMatch,
		match != "" && !there && c.fault != bringsBack:
		return c.codes.other
	}
	return ""
}

func (c *cloud) fail(w http.ResponseWriter, status int, code string) {
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	fmt.Fprintf(w, "<?xml version=\"1.0\"?><Error><Code>%s</Code><Message>no</Message></Error>", code)
}

// start serves the cloud, and returns its URL.
func (c *cloud) start(t *testing.T) string {
	t.Helper()
	c.objects = make(map[string]string)
	if c.refuses == nil {
		c.refuses = func(*http.Request, []byte) string { return "" }
	}
	server := httptest.NewServer(c)
	t.Cleanup(server.Close)
	return server.URL
}

var (
	azureCodes = codes{"BlobNotFound", "BlobAlreadyExists", "ConditionNotMet"}
	s3Codes    = codes{"NoSuchKey", "PreconditionFailed", "PreconditionFailed"}
)

// keyFile writes a file that only its owner may read.
func keyFile(t *testing.T, lines ...string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "witness.key")
	if err := os.WriteFile(name, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// to returns a dialer that connects to a test server, whatever it is told.
func to(server string) dialer {
	return func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, strings.TrimPrefix(server, "http://"))
	}
}

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

func nowhere(context.Context, string, string) (net.Conn, error) {
	return nil, &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}
}

func opened(t *testing.T, location, file string, dial dialer) *store.Store {
	t.Helper()
	s, err := store.OpenWith(location, file, dial)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}
