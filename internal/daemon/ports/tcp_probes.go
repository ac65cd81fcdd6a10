package ports

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

const (
	tcpProbesNeeded = 4                      // connections in a row that make a probe
	shortestGap     = 500 * time.Millisecond // between two that count; a port scan is faster
	longestGap      = time.Minute            // load balancers probe more often
	maxTCPProbers   = 8                      // any host on the network may connect
)

// tcpProbes notices a load balancer that only connects to the probe port. That succeeds on every host.
type tcpProbes struct {
	http *control.Probers

	mu      sync.Mutex
	senders []tcpProber // in the order of their first connections
}

type tcpProber struct {
	address netip.Addr
	last    time.Time
	count   int
}

func (p tcpProber) hasEnded() bool { return time.Since(p.last) > longestGap }

// hasHTTPProbe reports whether a load balancer sends requests. Mere connections are then a monitoring system's.
func (t *tcpProbes) hasHTTPProbe() bool {
	_, interval, _ := t.http.Rhythm()
	return interval > 0
}

// note records a connection that has ended without a request.
func (t *tcpProbes) note(from netip.Addr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.senders = slices.DeleteFunc(t.senders, tcpProber.hasEnded)
	switch i := slices.IndexFunc(t.senders, func(p tcpProber) bool { return p.address == from }); {
	case t.hasHTTPProbe():
		t.senders = nil
	case i < 0 && len(t.senders) < maxTCPProbers:
		t.senders = append(t.senders, tcpProber{from, time.Now(), 1})
	case i >= 0 && time.Since(t.senders[i].last) >= shortestGap:
		t.senders[i] = tcpProber{from, time.Now(), t.senders[i].count + 1}
	}
}

func (t *tcpProbes) diagnostics() []diag.Diagnostic {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.hasHTTPProbe() {
		t.senders = nil
	}
	for _, p := range t.senders {
		if p.count >= tcpProbesNeeded && !p.hasEnded() {
			return []diag.Diagnostic{diag.ProbeWithoutRequest(p.address.String())}
		}
	}
	return nil
}

// forget drops what was seen on a port that is no longer in use.
func (t *tcpProbes) forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.senders = nil
}

// watchedListener reports the connections on which nothing arrives.
type watchedListener struct {
	net.Listener
	probes *tcpProbes
}

func (l watchedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &watchedConn{Conn: conn, probes: l.probes}, nil
}

type watchedConn struct {
	net.Conn
	probes *tcpProbes
	judged atomic.Bool // it has delivered data, or was reported
}

func (c *watchedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.judged.Store(true)
	}
	return n, err
}

func (c *watchedConn) Close() error {
	if from, ok := c.RemoteAddr().(*net.TCPAddr); ok && !c.judged.Swap(true) {
		c.probes.note(from.AddrPort().Addr().Unmap())
	}
	return c.Conn.Close()
}
