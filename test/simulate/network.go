package simulate

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"
)

// network carries TCP connections between the hosts. The sender's kernel keeps a segment that is
// lost, or that is sent into a cut link, and sends the segment again. So a lost segment delays its
// connection, but never leaves a gap. Data that a process has written arrives even after the
// process has closed the connection or has died. Such data may arrive after newer data on a newer
// connection.
type network struct {
	random *random
	near   link // the properties of a good link

	mu         sync.Mutex
	links      map[[2]string]*link // by sender and receiver
	listeners  map[string]*listener
	poweredOff map[string]bool // hosts without power, which do not even refuse connections
	flows      map[*flow]struct{}
	cabling    cabling
	changed    time.Time // when a link last changed
}

// link is one direction between two hosts.
type link struct {
	cut     bool
	severed bool // by the cabling
	delay   time.Duration
	jitter  time.Duration
	loss    float64 // the share of segments that are lost
}

func (l *link) isDown() bool { return l.cut || l.severed }

const (
	retransmission = 200 * time.Millisecond // the delay of a lost segment, doubled each time (RFC 6298; the minimum of Linux)
	secondSYN      = time.Second            // the delay between two attempts to connect to a host that does not answer
	backlog        = 64
)

func newNetwork(c *random, near link) *network {
	return &network{
		random: c, near: near, links: make(map[[2]string]*link), listeners: make(map[string]*listener),
		poweredOff: make(map[string]bool), flows: make(map[*flow]struct{}),
	}
}

// link returns the link in one direction between two hosts. The caller holds n.mu.
func (n *network) link(from, to string) *link {
	l := n.links[[2]string{from, to}]
	if l == nil {
		l = new(n.near)
		n.links[[2]string{from, to}] = l
	}
	return l
}

// change changes the link in one direction between two hosts.
func (n *network) change(from, to string, f func(*link)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.link(from, to)
	was := *l
	if f(l); was != *l {
		n.changed = time.Now()
	}
	if was.isDown() == l.isDown() {
		return
	}
	for fl := range n.flows {
		switch {
		case fl.from != from || fl.to != to:
		case l.isDown() && n.random.in(2):
			fl.hold()
		case !l.isDown():
			fl.sendAgain(n.random.upTo(retransmission) + l.delay)
		}
	}
}

func (n *network) unchangedFor() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return time.Since(n.changed)
}

// heal makes all links good again.
func (n *network) heal() {
	n.mu.Lock()
	ends := slices.Collect(maps.Keys(n.links))
	n.mu.Unlock()
	for _, e := range ends {
		n.change(e[0], e[1], func(l *link) { *l = n.near })
	}
}

// latency returns how long a segment takes, with all retransmissions; false if the link is cut. The
// caller has n.mu.
func (n *network) latency(from, to string) (time.Duration, bool) {
	l := n.link(from, to)
	d := l.delay + n.random.upTo(l.jitter)
	for again := retransmission; n.loses(l) && again < time.Minute; again *= 2 {
		d += again
	}
	return d, !l.isDown()
}

// once returns how long a segment takes that is not sent again; false if the link is cut or the
// segment is lost.
func (n *network) once(from, to string) (time.Duration, bool) {
	l := n.link(from, to)
	return l.delay + n.random.upTo(l.jitter), !l.isDown() && !n.loses(l)
}

// datagram returns how long a datagram takes; false if it is lost.
func (n *network) datagram(from, to string) (time.Duration, bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.once(from, to)
}

func (n *network) loses(l *link) bool { return l.loss > 0 && n.random.unit() < l.loss }

// listen lets a process accept connections at an address.
func (n *network) listen(address string, p *process) *listener {
	l := &listener{address: address, process: p, conns: make(chan *conn, backlog), done: make(chan struct{})}
	n.mu.Lock()
	defer n.mu.Unlock()
	if p.dead.Load() {
		return l
	}
	n.listeners[address] = l
	n.poweredOff[address] = false
	return l
}

// dial connects a process to an address, as connect(2) does. A connection takes a round trip. dial
// fails if no process listens there, and waits while the host does not answer.
func (n *network) dial(ctx context.Context, p *process, from, to string) (net.Conn, error) {
	p.pass()
	for {
		n.mu.Lock()
		there, through := n.once(from, to)
		back, answered := n.once(to, from)
		answered = answered && through && !n.poweredOff[to] && n.cabling.firewalled != to
		n.mu.Unlock()
		wait := there + back
		if !answered {
			wait = secondSYN
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: context.Cause(ctx)}
		}
		if answered {
			break
		}
	}
	p.pass()
	c, err := n.connect(p, from, to)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	return c, nil
}

func (n *network) connect(p *process, from, to string) (*conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[to]
	if l == nil || p.dead.Load() || l.process.dead.Load() {
		return nil, syscall.ECONNREFUSED
	}
	out, in := newFlow(from, to, p, l.process), newFlow(to, from, l.process, p)
	here := &conn{network: n, process: p, in: in, out: out}
	there := &conn{network: n, process: l.process, in: out, out: in}
	select {
	case l.conns <- there:
	default:
		return nil, syscall.ECONNREFUSED // the backlog is full
	}
	n.flows[out], n.flows[in] = struct{}{}, struct{}{}
	return here, nil
}

// dropConnections ends all connections of a process that has died. If the host has lost its power, the
// peers are not told, and some of the data on its way is lost.
func (n *network) dropConnections(address string, p *process, power bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if l := n.listeners[address]; l != nil && l.process == p {
		delete(n.listeners, address)
	}
	if power {
		n.poweredOff[address] = true
	}
	for f := range n.flows {
		switch {
		case f.from == address && power:
			f.loseSome(n.random)
		case f.from == address && f.writer == p:
			f.finish(n)
		}
		if f.to == address && f.reader == p {
			n.unread(f)
		}
	}
}

// unread records that nobody reads f any more. The caller holds n.mu.
func (n *network) unread(f *flow) {
	f.close()
	delete(n.flows, f)
}

// breakSome resets about half of the connections between two hosts.
func (n *network) breakSome(a, b string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for f := range n.flows {
		if (f.from == a && f.to == b || f.from == b && f.to == a) && n.random.in(2) {
			f.reset()
		}
	}
}

// listener accepts the connections of a process.
type listener struct {
	address string
	process *process
	conns   chan *conn
	done    chan struct{}
	once    sync.Once
}

// Accept waits for the next connection.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		l.process.pass()
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

// Close ends Accept.
func (l *listener) Close() error {
	l.once.Do(func() { close(l.done) })
	return nil
}

// Addr returns the address of the host.
func (l *listener) Addr() net.Addr { return address(l.address) }

type address string

// Network returns "tcp".
func (a address) Network() string { return "tcp" }

func (a address) String() string { return string(a) }
