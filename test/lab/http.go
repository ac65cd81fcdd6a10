package lab

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"
)

// BalancerClient returns a client that sends requests as the balancer does: from the balancer's
// address, with a new connection for each request. timeout limits each request.
func (l *Lab) BalancerClient(timeout time.Duration) *http.Client {
	return l.Balancer.httpClient(timeout, probeAddress.AsSlice())
}

// MonitoringClient returns a client that sends requests from the client, straight to a host, with a new
// connection for each request. timeout limits each request.
func (l *Lab) MonitoringClient(timeout time.Duration) *http.Client {
	return l.Client.httpClient(timeout, nil)
}

// httpClient returns a client that sends requests from this host, with a new connection for each
// request. The client follows no redirects.
func (h *Host) httpClient(timeout time.Duration, local net.IP) *http.Client {
	return &http.Client{
		Timeout:       timeout,
		Transport:     &http.Transport{DialContext: h.dialer(timeout, local), DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// dialer returns a function that connects from this host. A nil local leaves the choice of the own
// address to the kernel.
func (h *Host) dialer(timeout time.Duration, local net.IP) func(ctx context.Context, network, address string) (net.Conn, error) {
	dialer := &net.Dialer{Timeout: timeout}
	if local != nil {
		dialer.LocalAddr = &net.TCPAddr{IP: local}
	}
	return func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		err = h.ns.within(func() error {
			conn, err = dialer.DialContext(ctx, network, address)
			return err
		})
		return conn, err
	}
}

// get fetches the page at an address and returns the first line.
func get(ctx context.Context, client *http.Client, address string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/", nil)
	if err != nil {
		return "", err
	}
	resp, err := client.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	var page [64]byte
	n, _ := resp.Body.Read(page[:])
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("status %s", resp.Status)
	}
	line, _, _ := strings.Cut(string(page[:n]), "\n")
	return line, nil
}
