package main

import (
	"context"
	"fmt"
	"net"
	"sync"

	"github.com/vipd/vipd/test/lab"
)

// servicePort is where every host serves the client.
const servicePort = 80

// services runs a TCP service on each host, which accepts connections and closes them.
type services struct {
	mu        sync.Mutex
	listeners map[*lab.Host]net.Listener
}

func (s *services) start(hosts ...*lab.Host) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range hosts {
		var l net.Listener
		err := h.Within(func() (err error) {
			l, err = new(net.ListenConfig).Listen(context.Background(), "tcp4", fmt.Sprintf(":%d", servicePort))
			return err
		})
		if err != nil {
			return fmt.Errorf("start the service on %s: %w", h, err)
		}
		s.listeners[h] = l
		go func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				_ = conn.Close()
			}
		}()
	}
	return nil
}

func (s *services) stop(hosts ...*lab.Host) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range hosts {
		if l := s.listeners[h]; l != nil {
			_ = l.Close()
			delete(s.listeners, h)
		}
	}
}
