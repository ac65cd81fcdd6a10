package lab

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"
)

// Store keeps the witness of a cluster. It speaks as Amazon S3 does, as far as vipd uses that, and runs
// on the machine of the balancer, so that faults between the hosts do not affect the way to it.
type Store struct {
	URL string // for vipd

	mu      sync.Mutex
	delay   time.Duration
	objects map[string]stored
	version int
	away    map[netip.Addr]bool
	puts    int
	changed chan struct{} // closed when the store is away for other hosts than before
}

type stored struct {
	content []byte
	tag     string
}

// storePort is the TCP port of the store.
const storePort = 9000

// StartStore starts a store without objects, in which each request takes delay. It runs until the end of
// the lab.
func (l *Lab) StartStore(delay time.Duration) (*Store, error) {
	at := netip.AddrPortFrom(balancerAddress, storePort).String()
	s := &Store{
		URL: "s3://vipd?endpoint=http://" + at, delay: delay, objects: map[string]stored{}, away: map[netip.Addr]bool{}, changed: make(chan struct{}),
	}
	var listener net.Listener
	err := l.Balancer.ns.within(func() (err error) {
		listener, err = net.Listen("tcp", at)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("start a store: %w", err)
	}
	server := &http.Server{Handler: s}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = server.Serve(listener) // ends with Close
	}()
	l.onClose(func() { _ = server.Close(); <-ended })
	return s, nil
}

// UseStore returns the lines of the configuration with which vipd on the host reaches the store.
func (h *Host) UseStore() (lines string, err error) {
	file, err := h.WriteFile("store.key", "aws_access_key_id = lab\naws_secret_access_key = lab\n", 0o600)
	return "witness: {credentials_file: " + file + "}", err
}

// AddWitness gives the cluster a witness in the store.
func (l *Lab) AddWitness(ctx context.Context, in *Store) error {
	_, err := l.Hosts[0].orders(ctx, "witness", "add", in.URL)
	return err
}

// Delay changes how long each request takes. Half of the time passes before the store acts.
func (s *Store) Delay(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay = d
}

// Cut keeps the store from answering hosts, until the next call. A request that is under way may still
// have its effect.
func (s *Store) Cut(hosts ...*Host) {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.away)
	for _, h := range hosts {
		s.away[h.Address] = true
	}
	close(s.changed)
	s.changed = make(chan struct{})
}

// Lose deletes all objects.
func (s *Store) Lose() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.objects)
}

// Writes returns how often an object was written or a write was refused.
func (s *Store) Writes() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.puts
}

// ServeHTTP implements [http.Handler].
func (s *Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	content, err := io.ReadAll(r.Body)
	if err != nil || !s.travel(r) {
		panic(http.ErrAbortHandler)
	}
	status, answer := s.act(r, content)
	if !s.travel(r) {
		panic(http.ErrAbortHandler)
	}
	if answer.tag != "" {
		w.Header().Set("Etag", answer.tag)
	}
	w.WriteHeader(status)
	_, _ = w.Write(answer.content) // a client that is gone has got no answer
}

// travel takes half the time of a request. It blocks while the store is away for the host, and returns
// false when the host gives up.
func (s *Store) travel(r *http.Request) bool {
	client, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return false
	}
	s.mu.Lock()
	delay := s.delay
	s.mu.Unlock()
	select {
	case <-time.After(delay / 2):
	case <-r.Context().Done():
		return false
	}
	for {
		s.mu.Lock()
		away, changed := s.away[client.Addr()], s.changed
		s.mu.Unlock()
		if !away {
			return true
		}
		select {
		case <-changed:
		case <-r.Context().Done():
			return false
		}
	}
}

// act does what a request asks for, if its condition holds. It returns the status and the body of the
// answer.
func (s *Store) act(r *http.Request, content []byte) (int, stored) {
	s.mu.Lock()
	defer s.mu.Unlock()
	object, there := s.objects[r.URL.Path]
	missing := stored{content: []byte("<Error><Code>NoSuchKey</Code></Error>")}
	switch unless, is := r.Header.Get("If-None-Match"), r.Header.Get("If-Match"); {
	case r.Method == http.MethodDelete:
		delete(s.objects, r.URL.Path)
		return http.StatusNoContent, stored{}
	case r.Method == http.MethodGet && !there:
		return http.StatusNotFound, missing
	case r.Method == http.MethodGet && unless == object.tag:
		return http.StatusNotModified, stored{}
	case r.Method == http.MethodGet:
		return http.StatusOK, object
	case r.Method != http.MethodPut:
		return http.StatusMethodNotAllowed, stored{}
	case is != "" && !there:
		return http.StatusNotFound, missing
	case unless == "*" && there, is != "" && is != object.tag:
		s.puts++
		return http.StatusPreconditionFailed, stored{content: []byte("<Error><Code>PreconditionFailed</Code></Error>")}
	}
	s.puts++
	s.version++
	object = stored{content, fmt.Sprintf("%q", fmt.Sprint(s.version))}
	s.objects[r.URL.Path] = object
	return http.StatusOK, stored{tag: object.tag}
}
