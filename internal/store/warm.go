package store

import (
	"cmp"
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

const (
	warmFor         = 75 * time.Second // after the last use of a register; less than idleTimeout
	minIdle         = time.Second      // a connection that closes sooner did not hit an idle timeout
	minPingInterval = 3 * time.Second
	relearnAfter    = time.Hour // since a restart of the server looks like a short idle timeout
)

// warmRegister is an object with a connection of its own, which it keeps open so that an urgent write does
// not wait for a handshake. S3 closes idle connections after some seconds. When that happens, the register
// reconnects at once, and from then on sends a conditional read shortly before the next such timeout. A store
// that keeps its connections gets no additional requests, nor does one whose last request failed.
type warmRegister struct {
	object

	mu       sync.Mutex
	version  Version       // the last one seen, so that a ping transfers no content
	running  int           // requests in flight
	used     time.Time     // when the caller's last request ended; zero after Close
	answered time.Time     // when the last request ended; zero if it failed
	interval time.Duration // ping interval; 0 if the store needs no pings
	learned  time.Time     // when interval was set
	timer    *time.Timer   // for the next ping; may be nil
}

func newWarmRegister(s *Store, url string) *warmRegister {
	w := &warmRegister{store: s, transport: s.transport.Clone(), url: url}
	w.transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := s.transport.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return watchedConn{c, sync.OnceFunc(w.noteClosed)}, nil
	}
	return w
}

// Read implements [Register].
func (w *warmRegister) Read(ctx context.Context, unless Version) ([]byte, Version, error) {
	w.begin()
	content, version, err := w.object.Read(ctx, unless)
	w.end(version, err == nil || errors.Is(err, ErrUnchanged), true)
	return content, version, err
}

// Swap implements [Register].
func (w *warmRegister) Swap(ctx context.Context, is Version, content []byte) (Version, error) {
	w.begin()
	version, err := w.object.Swap(ctx, is, content)
	w.end(version, err == nil, true)
	return version, err
}

func (w *warmRegister) begin() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running++
}

// end records the end of a request, and schedules the next ping.
func (w *warmRegister) end(version Version, ok, byCaller bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	w.running--
	w.version = cmp.Or(version, w.version)
	w.answered = time.Time{}
	if byCaller {
		w.used = now
	}
	if ok {
		w.answered = now
	}
	if w.interval != 0 && now.Sub(w.learned) < relearnAfter {
		w.schedule(w.interval)
	}
}

// noteClosed learns the idle timeout of the store from a connection that has ended.
func (w *warmRegister) noteClosed() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if idle := time.Since(w.answered); w.wantsPing() && idle >= minIdle {
		w.interval = max(idle*3/4, minPingInterval)
		w.learned = time.Now()
		w.schedule(0)
	}
}

func (w *warmRegister) wantsPing() bool {
	return w.running == 0 && !w.answered.IsZero() && time.Since(w.used) < warmFor
}

func (w *warmRegister) schedule(after time.Duration) {
	if w.timer != nil {
		w.timer.Stop()
	}
	w.timer = time.AfterFunc(after, w.ping)
}

func (w *warmRegister) ping() {
	w.mu.Lock()
	wanted := w.wantsPing()
	unless := w.version
	if wanted {
		w.running++
	}
	w.mu.Unlock()
	if wanted {
		_, version, err := w.object.Read(context.Background(), unless)
		w.end(version, err == nil || errors.Is(err, ErrUnchanged), false)
	}
}

// close ends the pings until the next use, and closes the idle connections.
func (w *warmRegister) close() {
	w.mu.Lock()
	w.used = time.Time{}
	w.mu.Unlock()
	w.transport.CloseIdleConnections()
}

// watchedConn is a connection that reports when it is closed.
type watchedConn struct {
	net.Conn
	closed func()
}

// Close implements [net.Conn].
func (c watchedConn) Close() error {
	c.closed()
	return c.Conn.Close()
}
