package vip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/hint"
)

// resetLimit is the timeout of ResetConnections, which a switchover waits for.
const resetLimit = 200 * time.Millisecond

// ackLimit is the timeout for the kernel to acknowledge a reset. It does so
// before the request's system call returns.
const ackLimit = 100 * time.Millisecond

// ResetConnections aborts every TCP connection of the VIPs. The kernel sends
// the peer a RST (RFC 9293 §3.10.5), so it reconnects immediately instead of
// timing out. The local process gets ECONNABORTED. The call is only useful
// while the VIPs are bound and the gate is open.
//
// Listeners and connections opened during the call are not affected. It gives
// up after 200 ms, and the error then says how many connections are left. If
// the kernel lacks CONFIG_INET_DIAG_DESTROY, the error has a hint. Kernels from
// 2024 and earlier do not reset a connection that its process has already
// closed, although it is counted.
func (b *Binder) ResetConnections() error {
	_, err := b.resetWithin(resetLimit)
	return err
}

// resetWithin is like ResetConnections with a given timeout. It returns how
// many connections it reset.
func (b *Binder) resetWithin(limit time.Duration) (int, error) {
	d, err := openDiag(time.Now().Add(limit))
	if err != nil {
		return 0, fmt.Errorf("reset connections: %w", explainDiag(err))
	}
	defer d.socket.Close()
	connections, err := b.ownConnections(d)
	if err != nil {
		return 0, fmt.Errorf("reset connections: list them: %w", explainDiag(err))
	}
	reset, err := d.resetAll(connections)
	if err != nil {
		return reset, fmt.Errorf("reset connections: %w", err)
	}
	return reset, nil
}

// explainDiag adds a hint to an error of sock_diag(7).
func explainDiag(err error) error {
	switch {
	case errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.EPROTONOSUPPORT), errors.Is(err, unix.ENOENT):
		return hint.Add(err, "clients notice the move later without this; it needs a kernel with CONFIG_INET_DIAG and CONFIG_INET_DIAG_DESTROY,"+
			" and the module tcp_diag; this is "+kernelRelease())
	case errors.Is(err, unix.EAGAIN): // how netlink reports that the deadline has passed
		return errTooLong
	}
	return explainNetlink(err)
}

var errTooLong = errors.New("it took too long")

// netlinkCall is a netlink socket for requests that must end before a deadline.
type netlinkCall struct {
	socket   *nl.NetlinkSocket
	shared   map[int]*nl.SocketHandle
	deadline time.Time
}

func openCall(protocol int, deadline time.Time) (*netlinkCall, error) {
	socket, err := nl.Subscribe(protocol)
	if err != nil {
		return nil, err
	}
	return &netlinkCall{socket, map[int]*nl.SocketHandle{protocol: {Socket: socket}}, deadline}, nil
}

// diag asks the kernel about sockets (sock_diag(7)) until a deadline.
type diag struct{ *netlinkCall }

func openDiag(deadline time.Time) (*diag, error) {
	call, err := openCall(unix.NETLINK_SOCK_DIAG, deadline)
	if err != nil {
		return nil, err
	}
	return &diag{call}, nil
}

// The TCP states in which a connection is reset (tcp_states.h): all but TIME_WAIT, CLOSE and
// LISTEN.
const openStates = 1<<unix.BPF_TCP_ESTABLISHED | 1<<unix.BPF_TCP_SYN_SENT | 1<<unix.BPF_TCP_SYN_RECV | 1<<unix.BPF_TCP_NEW_SYN_RECV |
	1<<unix.BPF_TCP_FIN_WAIT1 | 1<<unix.BPF_TCP_FIN_WAIT2 | 1<<unix.BPF_TCP_CLOSE_WAIT | 1<<unix.BPF_TCP_LAST_ACK | 1<<unix.BPF_TCP_CLOSING

// ownConnections lists the connections of the VIPs.
func (b *Binder) ownConnections(d *diag) ([]connection, error) {
	all, err := b.dumps.next(d.connections)
	var found []connection
	wanted := onLink(zoned(b.Config()))
	for _, c := range all {
		if wanted(c.local(), c.link()) {
			found = append(found, c)
		}
	}
	return found, err
}

// sharedDumps shares connection dumps among Binders. For each dump the kernel scans
// its whole connection hash table, which takes 8 ms on a host with 24 GB of
// memory, however few connections there are.
type sharedDumps struct {
	making sync.Mutex // held during a dump

	mu      sync.Mutex
	waiting *connectionDump // for all callers since the last dump started; nil if there are none
}

type connectionDump struct {
	once  sync.Once
	found []connection
	err   error
}

// next returns a dump that started after the call. One of the callers that wait
// for it performs it.
func (l *sharedDumps) next(dump func() ([]connection, error)) ([]connection, error) {
	n := l.join()
	n.once.Do(func() {
		l.making.Lock()
		defer l.making.Unlock()
		l.mu.Lock()
		l.waiting = nil
		l.mu.Unlock()
		n.found, n.err = dump()
	})
	return n.found, n.err
}

// join returns the next dump to start.
func (l *sharedDumps) join() *connectionDump {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting == nil {
		l.waiting = new(connectionDump)
	}
	return l.waiting
}

// connections lists the connections of this host.
func (d *diag) connections() ([]connection, error) {
	var found []connection
	for _, family := range []uint8{unix.AF_INET, unix.AF_INET6} {
		list, err := retryDump(func() ([]connection, error) { return d.dump(family) })
		if err != nil {
			return nil, err
		}
		found = append(found, list...)
	}
	return found, nil
}

func (d *diag) dump(family uint8) ([]connection, error) {
	var found []connection
	take := func(message []byte) bool {
		if c, ok := readConnection(message); ok {
			found = append(found, c)
		}
		d.wait(time.Until(d.deadline))
		return true
	}
	d.wait(time.Until(d.deadline))
	err := d.ask(nl.SOCK_DIAG_BY_FAMILY, unix.NLM_F_DUMP, connection{family: family}, take)
	return found, err
}

// resetAll resets the connections until a reset fails, and returns how many connections it has
// reset.
func (d *diag) resetAll(connections []connection) (int, error) {
	reset := 0
	d.wait(ackLimit)
	for i, c := range connections {
		if !time.Now().Before(d.deadline) {
			return reset, fmt.Errorf("%d of %d are left: %w", len(connections)-i, len(connections), errTooLong)
		}
		gone, err := d.destroy(c)
		if err != nil {
			return reset, fmt.Errorf("%d of %d are left: %w", len(connections)-i, len(connections), explainDiag(err))
		}
		if !gone {
			reset++
		}
	}
	return reset, nil
}

// destroy resets a connection; gone means that it had already ended. The cookie
// in the ID prevents the kernel from destroying a listener instead.
func (d *diag) destroy(c connection) (gone bool, err error) {
	err = d.ask(nl.SOCK_DESTROY, unix.NLM_F_ACK, c, func([]byte) bool { return true })
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ESTALE) {
		return true, nil
	}
	return false, err
}

// ask sends a struct inet_diag_req_v2 (sock_diag(7)) and passes each message of
// the response to take.
func (d *diag) ask(kind, flags int, c connection, take func([]byte) bool) error {
	r := nl.NewNetlinkRequest(kind, flags)
	r.Sockets = d.shared
	r.AddRawData([]byte{c.family, unix.IPPROTO_TCP, 0, 0})
	r.AddRawData(nl.Uint32Attr(openStates))
	r.AddRawData(c.id[:])
	return r.ExecuteIter(unix.NETLINK_SOCK_DIAG, 0, take)
}

// wait sets the socket's receive timeout.
func (d *netlinkCall) wait(limit time.Duration) {
	timeout := unix.NsecToTimeval(limit.Nanoseconds())
	if limit < time.Microsecond {
		timeout = unix.Timeval{Usec: -1} // 0 would mean no timeout
	}
	_ = d.socket.SetReceiveTimeout(&timeout) // only stores the value, can't fail
}

// connection identifies a TCP socket in the kernel.
type connection struct {
	family uint8
	id     [48]byte // struct inet_diag_sockid: two ports, two addresses of 16 bytes, a link, a cookie
}

// readConnection reads a connection from struct inet_diag_msg (sock_diag(7)).
func readConnection(message []byte) (connection, bool) {
	const ahead = 4 // family, state, timer, retransmissions
	var c connection
	if len(message) < ahead+len(c.id) {
		return c, false
	}
	c.family = message[0]
	copy(c.id[:], message[ahead:])
	return c, true
}

// local returns the local address. An AF_INET6 socket may have an IPv4-mapped
// one (RFC 4291 §2.5.5.2).
func (c connection) local() netip.Addr {
	if c.family == unix.AF_INET {
		return netip.AddrFrom4([4]byte(c.id[4:8]))
	}
	return netip.AddrFrom16([16]byte(c.id[4:20])).Unmap()
}

// link returns the index of the link to which the socket is bound, as it is for a link-local address.
func (c connection) link() int { return int(binary.NativeEndian.Uint32(c.id[36:])) }

// ends returns both ends of the connection.
func (c connection) ends() Connection {
	client, _ := netip.AddrFromSlice(c.id[20:36])
	if c.family == unix.AF_INET {
		client = netip.AddrFrom4([4]byte(c.id[20:24]))
	}
	port := func(at int) uint16 { return binary.BigEndian.Uint16(c.id[at:]) }
	return Connection{netip.AddrPortFrom(c.local(), port(0)), netip.AddrPortFrom(client.Unmap(), port(2))}
}
