package connlimit

import (
	"net"
	"net/netip"
	"slices"
	"sync"
)

// Limiter limits a listener's open connections. It accepts every new
// connection; if that exceeds the limit, it closes the oldest connection of the
// client that has the most. K identifies a client.
type Limiter[K comparable] struct {
	limit int

	mu   sync.Mutex
	open []*Conn[K] // the oldest first
}

// Conn is a connection that counts towards the limit until it is closed.
type Conn[K comparable] struct {
	net.Conn
	client  K
	limiter *Limiter[K]
	onClose func() // may be nil; guarded by limiter.mu
}

// New returns a Limiter for the given number of open connections, at least 1.
func New[K comparable](limit int) *Limiter[K] { return &Limiter[K]{limit: limit} }

// Add registers a client's connection, evicting another if necessary.
func (l *Limiter[K]) Add(c net.Conn, client K) *Conn[K] {
	added := &Conn[K]{Conn: c, client: client, limiter: l}
	if evicted := l.replace(added); evicted != nil {
		_ = evicted.end()
	}
	return added
}

// Open returns the number of connections that count towards the limit.
func (l *Limiter[K]) Open() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.open)
}

// replace registers a new connection and returns the one to evict, or nil if
// the limit is not exceeded.
func (l *Limiter[K]) replace(added *Conn[K]) *Conn[K] {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open = append(l.open, added)
	if len(l.open) <= l.limit {
		return nil
	}
	most := l.topClient()
	i := slices.IndexFunc(l.open, func(o *Conn[K]) bool { return o.client == most })
	evicted := l.open[i]
	l.open = slices.Delete(l.open, i, i+1)
	return evicted
}

// topClient returns the client with the most connections. A tie goes to the
// client with the oldest one.
func (l *Limiter[K]) topClient() K {
	count := map[K]int{}
	for _, o := range l.open {
		count[o.client]++
	}
	most := l.open[0].client
	for _, o := range l.open {
		if count[o.client] > count[most] {
			most = o.client
		}
	}
	return most
}

// Exempt stops counting the connection towards the limit, and leaves it open.
func (c *Conn[K]) Exempt() {
	c.limiter.mu.Lock()
	defer c.limiter.mu.Unlock()
	if i := slices.Index(c.limiter.open, c); i >= 0 {
		c.limiter.open = slices.Delete(c.limiter.open, i, i+1)
	}
}

// Close closes the connection and frees its slot.
func (c *Conn[K]) Close() error {
	c.Exempt()
	return c.end()
}

// OnClose registers f to run when the connection is closed or evicted. f may
// run more than once.
func (c *Conn[K]) OnClose(f func()) {
	c.limiter.mu.Lock()
	defer c.limiter.mu.Unlock()
	c.onClose = f
}

func (c *Conn[K]) end() error {
	c.limiter.mu.Lock()
	onClose := c.onClose
	c.limiter.mu.Unlock()
	if onClose != nil {
		onClose()
	}
	return c.Conn.Close()
}

// NetConn returns the underlying connection, as [crypto/tls.Conn] does.
func (c *Conn[K]) NetConn() net.Conn { return c.Conn }

// Listener limits its open connections. It identifies clients by [Origin].
type Listener struct {
	net.Listener
	Limiter *Limiter[netip.Prefix]
}

// Accept blocks until the next connection.
func (l Listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.Limiter.Add(c, Origin(c.RemoteAddr())), nil
}

// Origin returns a connection's source: its IPv4 address, or the /64 of its
// IPv6 address, since a client usually has a whole /64 (RFC 4291 §2.5.4). It
// returns the zero Prefix for any other address.
func Origin(a net.Addr) netip.Prefix {
	from, err := netip.ParseAddrPort(a.String())
	if err != nil {
		return netip.Prefix{}
	}
	ip := from.Addr().Unmap().WithZone("")
	p, _ := ip.Prefix(min(64, ip.BitLen())) // the length is always valid
	return p
}
