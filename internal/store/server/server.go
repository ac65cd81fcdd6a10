package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/connlimit"
	"github.com/vipd/vipd/internal/store"
)

// This file has the server's HTTP interface: GET, PUT and DELETE of /CLUSTER/REGISTER, with the conditions and the
// error codes of Amazon S3. Each request is authenticated by its cluster's token before it can use any of that
// cluster's quota.

const (
	maxConnections  = 1000
	maxHeader       = 8 << 10 // bytes
	idleTimeout     = 2 * time.Minute
	requestTimeout  = 30 * time.Second // for a request and its response
	shutdownTimeout = 5 * time.Second  // for requests in flight at shutdown
)

// server is the HTTP handler.
type server struct {
	directory Directory
	log       *zap.Logger
	// stop ends [Serve] after a failed sync, when the content of the disk is no longer known.
	stop context.CancelCauseFunc

	mu sync.Mutex
	// tenants has the state of each cluster that has made a request, by name.
	tenants map[string]*tenant
}

// Serve serves clients until ctx is done, and then shuts down gracefully. It
// returns an error after a disk failure that requires a restart.
func Serve(ctx context.Context, listener net.Listener, identity *tls.Config, d Directory, log *zap.Logger) error {
	if err := d.checkFormat(); err != nil {
		return err
	}
	lock, err := d.lock()
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := d.sweep(); err != nil {
		return fmt.Errorf("remove what an earlier server has not finished: %w", err)
	}
	if err := d.markFormat(); err != nil { // clients can still read on a full disk
		log.Warn("the format of the directory is not recorded", zap.Error(err))
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	s := &http.Server{
		Handler:           &server{directory: d, log: log, stop: stop, tenants: make(map[string]*tenant)},
		ReadHeaderTimeout: requestTimeout, ReadTimeout: requestTimeout, WriteTimeout: requestTimeout, IdleTimeout: idleTimeout,
		MaxHeaderBytes: maxHeader, ErrorLog: zap.NewStdLog(log.WithOptions(zap.IncreaseLevel(zap.ErrorLevel))), // unauthenticated clients can trigger these lines
	}
	ended := make(chan error, 1)
	limited := connlimit.Listener{Listener: listener, Limiter: connlimit.New[netip.Prefix](maxConnections)}
	go func() { ended <- s.Serve(tls.NewListener(limited, identity)) }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	if err := s.Shutdown(last); err != nil {
		log.Warn("some requests were not finished", zap.Error(err))
		_ = s.Close()
	}
	if err := <-ended; !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	if failed, ok := errors.AsType[syncError](context.Cause(ctx)); ok {
		return fmt.Errorf("cannot sync to disk: %w", failed)
	}
	return nil
}

// failure is an error response. Its codes are those of Amazon S3, which the
// client knows.
type failure struct {
	status int
	code   string
}

func (f failure) Error() string { return f.code }

// ServeHTTP implements [http.Handler].
func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	cluster, register, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	err := s.answer(w, r, cluster, register)
	if err == nil {
		return
	}
	if failed, ok := errors.AsType[syncError](err); ok {
		s.stop(failed)
	}
	f, ok := errors.AsType[failure](err)
	if !ok {
		f = failure{http.StatusInternalServerError, "InternalError"}
		if r.Context().Err() == nil && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, os.ErrDeadlineExceeded) { // otherwise the client has disconnected
			s.log.Error("a request has failed", zap.String("cluster", cluster), zap.Error(err))
		}
	}
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(f.status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>\n", f.code)
}

// answer serves a request or returns an error.
func (s *server) answer(w http.ResponseWriter, r *http.Request, cluster, register string) error {
	secret, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !s.directory.admits(cluster, secret) {
		return failure{http.StatusUnauthorized, "InvalidToken"}
	}
	t := s.tenant(cluster)
	if !t.allow(time.Now()) {
		return failure{http.StatusTooManyRequests, "SlowDown"}
	}
	if !isName(register) {
		return failure{http.StatusBadRequest, "InvalidName"}
	}
	switch r.Method {
	case http.MethodGet:
		return get(w, r, t, register)
	case http.MethodPut:
		return put(w, r, t, register)
	case http.MethodDelete:
		if err := t.remove(r.Context(), register); err != nil {
			return err
		}
		w.WriteHeader(http.StatusNoContent)
		return nil
	}
	return failure{http.StatusMethodNotAllowed, "MethodNotAllowed"}
}

// tenant returns the state of an authenticated cluster.
func (s *server) tenant(name string) *tenant {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.tenants[name]
	if t == nil {
		t = newTenant(s.directory.cluster(name))
		s.tenants[name] = t
	}
	return t
}

func get(w http.ResponseWriter, r *http.Request, t *tenant, register string) error {
	if err := t.acquire(r.Context()); err != nil {
		return err
	}
	version, content, err := t.open(register)
	<-t.lock
	if err != nil {
		return err
	}
	if version == "" {
		return failure{http.StatusNotFound, "NoSuchKey"}
	}
	defer content.Close()
	w.Header().Set("ETag", version)
	if r.Header.Get("If-None-Match") == version {
		w.WriteHeader(http.StatusNotModified)
		return nil
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	_, _ = io.Copy(w, content) // there is nobody to report an error to if the client has disconnected
	return nil
}

func put(w http.ResponseWriter, r *http.Request, t *tenant, register string) error {
	holds, err := condition(r.Header)
	if err != nil {
		return err
	}
	switch {
	case r.ContentLength < 0:
		return failure{http.StatusLengthRequired, "MissingContentLength"}
	case r.ContentLength > store.MaxContent:
		return failure{http.StatusRequestEntityTooLarge, "EntityTooLarge"}
	}
	version, err := t.swap(r.Context(), register, r.Body, holds)
	if err != nil {
		return err
	}
	w.Header().Set("ETag", version)
	return nil
}

// condition returns a request's precondition on the current version.
// Unconditional writes are rejected.
func condition(h http.Header) (func(version string) error, error) {
	match := h.Get("If-Match")
	none := h.Get("If-None-Match")
	if (match == "") == (none != "*") {
		return nil, failure{http.StatusBadRequest, "MissingCondition"}
	}
	return func(version string) error {
		switch {
		case match == version: // both are "" if the register is to be created
			return nil
		case version == "":
			return failure{http.StatusNotFound, "NoSuchKey"}
		}
		return failure{http.StatusPreconditionFailed, "PreconditionFailed"}
	}, nil
}
