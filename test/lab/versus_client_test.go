//go:build integration

package lab

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/vip/lan"
)

const (
	echoPort     = 7
	echoInterval = 25 * time.Millisecond
	// connectInterval is the time between two TCP connections of the client, and between two pings of a monitor.
	connectInterval = 100 * time.Millisecond
)

// listenUDP opens a socket on a machine, with one option.
func (a *arena) listenUDP(h *Host, at netip.AddrPort, level, option, value int) *net.UDPConn {
	config := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) (err error) {
		_ = raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), level, option, value) })
		return err
	}}
	var conn net.PacketConn
	a.must(h.Within(func() (err error) {
		conn, err = config.ListenPacket(a.t.Context(), "udp", at.String())
		return err
	}))
	a.t.Cleanup(func() { _ = conn.Close() })
	return conn.(*net.UDPConn)
}

// echoServer is the service. It answers whenever its host accepts packets for the VIP.
type echoServer struct{ broken atomic.Bool }

func (a *arena) startServer(h *Host) *echoServer {
	s := new(echoServer)
	conn := a.listenUDP(h, netip.AddrPortFrom(a.vip(), echoPort), unix.SOL_IP, unix.IP_FREEBIND, 1)
	go func() {
		for buffer := make([]byte, 4); ; {
			_, from, err := conn.ReadFromUDPAddrPort(buffer)
			if err != nil {
				return
			}
			if !s.broken.Load() {
				_, _ = conn.WriteToUDPAddrPort(buffer, from) // the gate may have closed
			}
		}
	}()
	return s
}

// acceptTCP gives the service a TCP port, as a name server has.
func (a *arena) acceptTCP(h *Host) {
	var l net.Listener
	a.must(h.Within(func() (err error) {
		l, err = new(net.ListenConfig).Listen(a.t.Context(), "tcp", fmt.Sprint(":", echoPort))
		return err
	}))
	a.t.Cleanup(func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			_ = conn.Close()
		}
	}()
}

// repeat runs a step on the client at connectInterval, until the test ends.
func (a *arena) repeat(step func()) {
	ended := make(chan struct{})
	a.t.Cleanup(func() { <-ended })
	go func() {
		defer close(ended)
		_ = a.Client.Within(func() error { // the lab has just made that namespace
			for ctx := a.t.Context(); ctx.Err() == nil; {
				next := time.Now().Add(connectInterval)
				step()
				Pause(ctx, time.Until(next))
			}
			return nil
		})
	}()
}

// connect opens and closes a connection, if the service answers in time. The outage is measured over UDP.
func (a *arena) connect() {
	if a.client.quiet.Load() {
		return
	}
	dialer := net.Dialer{Timeout: connectInterval}
	if conn, err := dialer.DialContext(a.t.Context(), "tcp", netip.AddrPortFrom(a.vip(), echoPort).String()); err == nil {
		_ = conn.Close()
	}
}

// monitor pings the VIP at a host, as a monitoring system would.
func (a *arena) monitor(h *Host) {
	mac := h.MAC()
	a.repeat(func() { lan.Linux{}.Ping(lan.Ping{Link: "eth0", Target: a.vip(), To: mac[:]}) })
}

// The ways of a request, which are also the marks of their sockets.
const (
	byNeighbourCache = iota
	toFirstHost
	toSecondHost
	ways
)

// echoRound is one request on each way.
type echoRound struct {
	sent     time.Time
	answered [ways]bool
	took     [ways]time.Duration // until the answer, even a late one; 0 without an answer
}

// echoClient asks for the VIP as any client does, and at each host's hardware address to count the holders.
type echoClient struct {
	cloud bool
	late  time.Duration // an answer that takes so long counts as none

	quiet atomic.Bool // it sends nothing

	mu     sync.Mutex
	rounds []echoRound
}

func (a *arena) startClient() *echoClient {
	c := &echoClient{cloud: a.cloud, late: a.detect() / 2}
	own := a.addressOf(a.Client)
	for i, h := range a.Hosts {
		hop := a.address(byte(201 + i))
		a.must(a.Client.IP(neighbourLine(hop, h), fmt.Sprintf("route add %s via %s table %d", a.vip(), hop, toFirstHost+i)))
		family := map[bool]string{false: "-4", true: "-6"}[a.is6]
		_, err := a.Client.Run(a.t.Context(), "ip", family, "rule", "add", "fwmark", fmt.Sprint(toFirstHost+i), "table", fmt.Sprint(toFirstHost+i))
		a.must(err)
	}
	var conns []*net.UDPConn
	for way := range ways {
		if way == byNeighbourCache && a.cloud {
			continue
		}
		conn := a.listenUDP(a.Client, netip.AddrPortFrom(own, 0), unix.SOL_SOCKET, unix.SO_MARK, way)
		conns = append(conns, conn)
		go c.receive(conn, way)
	}
	go c.send(a.t.Context(), conns, netip.AddrPortFrom(a.vip(), echoPort))
	return c
}

func (c *echoClient) send(ctx context.Context, conns []*net.UDPConn, to netip.AddrPort) {
	for number := uint32(0); ctx.Err() == nil; number++ {
		for c.quiet.Load() && ctx.Err() == nil {
			Pause(ctx, echoInterval)
		}
		c.mu.Lock()
		c.rounds = append(c.rounds, echoRound{sent: time.Now()})
		c.mu.Unlock()
		for _, conn := range conns {
			_, _ = conn.WriteToUDPAddrPort(binary.BigEndian.AppendUint32(nil, number), to) // it then gets no answer
		}
		Pause(ctx, echoInterval)
	}
}

// receive ignores the answers to requests that have waited for the neighbour cache.
func (c *echoClient) receive(conn *net.UDPConn, way int) {
	for buffer := make([]byte, 4); ; {
		if _, err := conn.Read(buffer); err != nil {
			return
		}
		c.mu.Lock()
		r := &c.rounds[binary.BigEndian.Uint32(buffer)]
		r.took[way] = time.Since(r.sent)
		r.answered[way] = r.took[way] < c.late
		c.mu.Unlock()
	}
}

// experience is what the client has seen in a period.
type experience struct {
	outage  time.Duration // in all
	overlap time.Duration // the same for two hosts that answer
	served  bool          // at the end
	missed  []echoRound   // the rounds of the outage
}

func (e experience) String() string {
	return fmt.Sprintf("outage %4d, two %4d", e.outage.Milliseconds(), e.overlap.Milliseconds())
}

// between counts two holders only from one round to the next, since a switchover can fall between the requests of one.
func (c *echoClient) between(from, to time.Time) (e experience) {
	c.mu.Lock()
	defer c.mu.Unlock()
	both := func(r echoRound) bool { return r.answered[toFirstHost] && r.answered[toSecondHost] }
	for i := 0; i+1 < len(c.rounds); i++ {
		r := c.rounds[i]
		next := c.rounds[i+1]
		if r.sent.Before(from) || r.sent.After(to) {
			continue
		}
		e.served = r.answered[byNeighbourCache]
		if c.cloud {
			e.served = r.answered[toFirstHost] || r.answered[toSecondHost]
		}
		if !e.served {
			e.outage += next.sent.Sub(r.sent)
			e.missed = append(e.missed, r)
		}
		if both(r) && both(next) {
			e.overlap += next.sent.Sub(r.sent)
		}
	}
	return e
}
