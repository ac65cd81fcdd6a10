package lab

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	connectWithin = 30 * time.Millisecond // limit for each of the two connects of a request
	answerWithin  = time.Second           // limit from the connect until the page has arrived
)

// Request is one request of a Load.
type Request struct {
	At      time.Time      // when it began
	Took    time.Duration  // until the page had arrived or the request had failed, a second connect included
	From    netip.AddrPort // the client's address and port of the last connect
	Retried bool           // the first connect failed
	Page    string         // the first line of the page: the name of the host that sent the page
	Err     error          // why there is no page: a short text without port numbers, so that equal failures can be counted
}

// Load is many clients. Each client has its own connection and requests the page at the floating
// address once. A connect may take 30 ms. A refused or unanswered connect is tried once more, 30 ms
// after the first began. A request that was sent is not repeated.
type Load struct {
	client  *Host
	address string
	stop    func()
	running sync.WaitGroup

	mu       sync.Mutex
	requests []Request
}

// SkipBalancer lets all clients find the floating address by ARP from now on, as a router does. So
// the clients notice only the move itself, and not how often a load balancer probes.
func (l *Lab) SkipBalancer() error {
	return l.Client.IP("route replace " + l.Floating.String() + "/32 dev eth0")
}

// StartLoad starts perSecond new clients every second, whether earlier clients have finished or
// not. The load runs until Stop or the end of the lab.
func (l *Lab) StartLoad(perSecond int) *Load {
	stopping := make(chan struct{})
	c := &Load{
		client: l.Client, address: net.JoinHostPort(l.Floating.String(), "80"),
		stop: sync.OnceFunc(func() { close(stopping) }),
	}
	c.running.Go(func() {
		ticker := time.NewTicker(time.Second / time.Duration(perSecond))
		defer ticker.Stop()
		for {
			select {
			case <-stopping:
				return
			case <-ticker.C:
				c.running.Go(c.ask)
			}
		}
	})
	l.onClose(c.Stop)
	return c
}

// ask runs one client.
func (c *Load) ask() {
	r := Request{At: time.Now()}
	conn, from, err := c.client.call(c.address, connectWithin)
	if err != nil {
		r.Retried = true
		time.Sleep(time.Until(r.At.Add(connectWithin)))
		conn, from, err = c.client.call(c.address, connectWithin)
	}
	if err == nil {
		r.Page, err = ask(conn, bufio.NewReader(conn), "Connection: close\r\n")
		conn.Close()
	}
	r.Took, r.From, r.Err = time.Since(r.At), from, err
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests = append(c.requests, r)
}

// ask sends one request with these further headers, and returns the first line of the page.
func ask(conn net.Conn, in *bufio.Reader, headers string) (string, error) {
	if err := conn.SetDeadline(time.Now().Add(answerWithin)); err != nil {
		return "", err
	}
	if _, err := fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\n%s\r\n", conn.RemoteAddr(), headers); err != nil {
		return "", fmt.Errorf("send: %w", cause(err))
	}
	response, err := http.ReadResponse(in, nil)
	if err != nil {
		return "", fmt.Errorf("answer: %w", cause(err))
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return "", fmt.Errorf("page: %w", cause(err))
	case response.StatusCode != http.StatusOK:
		return "", fmt.Errorf("status %s", response.Status)
	}
	line, _, _ := strings.Cut(string(page), "\n")
	return line, nil
}

// cause returns the error of the kernel, without the addresses that package net adds.
func cause(err error) error {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
		return os.ErrDeadlineExceeded
	}
	return err
}

// Requests lists the finished requests that began at since or later, in the order of their start.
func (c *Load) Requests(since time.Time) []Request {
	c.mu.Lock()
	defer c.mu.Unlock()
	requests := slices.DeleteFunc(slices.Clone(c.requests), func(r Request) bool { return r.At.Before(since) })
	slices.SortFunc(requests, func(a, b Request) int { return a.At.Compare(b.At) })
	return requests
}

// Stop starts no more clients, and waits until the last client has its page or has failed. Stop may
// be called more than once.
func (c *Load) Stop() {
	c.stop()
	c.running.Wait()
}
