package main

import (
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/vipd/vipd/test/lab"
)

const (
	// backendAddress is where the proxies find the backend: on the lab's balancer, which has no other job here.
	backendAddress = "10.11.12.2:81"
	// slowTime is how long a slow request takes. A server that it fills stays full for longer than vipd needs to
	// replace a hung one.
	slowTime = 8 * time.Second
	// greeting is the answer of the servers whose content can be chosen.
	greeting = "hello"
)

// backend is the web application behind the proxies. It answers /slow after [slowTime], and all else at once.
type backend struct {
	server http.Server

	mu     sync.Mutex
	served map[string]bool // the peers of the open connections that have sent a valid request
	log    []string
}

func startBackend(on *lab.Host) (*backend, error) {
	var listener net.Listener
	err := on.Within(func() (err error) {
		listener, err = net.Listen("tcp", backendAddress)
		return err
	})
	if err != nil {
		return nil, err
	}
	b := &backend{served: make(map[string]bool)}
	b.server.Handler = b
	b.server.ConnState = b.noteState
	go b.server.Serve(listener)
	return b, nil
}

func (b *backend) stop() { _ = b.server.Close() }

func (b *backend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.mu.Lock()
	b.served[r.RemoteAddr] = true
	b.mu.Unlock()
	if r.URL.Path == "/slow" {
		lab.Pause(r.Context(), slowTime)
	}
	_, _ = io.WriteString(w, greeting+"\n") // the client counts a lost answer
}

func (b *backend) noteState(conn net.Conn, state http.ConnState) {
	if state != http.StateClosed {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	peer := conn.RemoteAddr().String()
	if !b.served[peer] {
		b.log = append(b.log, "backend: no valid request from "+peer)
	}
	delete(b.served, peer)
}

// takeLog returns the complaints since its last call.
func (b *backend) takeLog() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	log := b.log
	b.log = nil
	return log
}
