package vip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// resetLimit is the timeout of ResetConnections, which a switchover waits for.
const resetLimit = 2 * time.Second

// listLimit is the timeout of Connections, which no switchover waits for.
const listLimit = 5 * time.Second

// ResetConnections aborts every TCP connection of the VIPs. The kernel sends
// the peer a RST (RFC 9293 §3.10.5), so it reconnects immediately instead of
// timing out. The local process gets ECONNABORTED. The call is only useful
// while the VIPs are bound and the gate is open.
//
// Listeners and connections opened during the call are not affected. It gives
// up after 2 s, and the error then says how many connections are left. If
// the kernel lacks CONFIG_INET_DIAG_DESTROY, the error has a hint. Kernels from
// 2024 and earlier do not reset a connection that its process has already
// closed, although it is counted.
func (b *Binder) ResetConnections() error { return b.ResetUnless(nil) }

// ResetUnless is ResetConnections for a caller that does not wait for it. It resets nothing if obsolete reports,
// once the connections are listed, that some may be new and wanted.
func (b *Binder) ResetUnless(obsolete func() bool) error {
	_, err := b.resetWithin(resetLimit, obsolete)
	return err
}

// resetWithin is like ResetUnless with a given timeout. It returns how many connections it reset. If the list is
// incomplete, it resets those that it has.
func (b *Binder) resetWithin(limit time.Duration, obsolete func() bool) (int, error) {
	d, err := openDiag(time.Now().Add(limit))
	if err != nil {
		return 0, fmt.Errorf("reset connections: %w", explainDiag(err))
	}
	defer d.socket.Close()
	connections, incomplete := b.ownConnections(d)
	if obsolete != nil && obsolete() {
		return 0, nil
	}
	if incomplete != nil {
		incomplete = fmt.Errorf("list them: %w", explainDiag(incomplete))
		d.deadline = time.Now().Add(limit / 2)
	}
	reset, err := d.resetAll(connections)
	if err = errors.Join(incomplete, err); err != nil {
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

// ownConnections lists the connections of the VIPs. After an error it returns those found so far.
func (b *Binder) ownConnections(d *diag) ([]connection, error) { return b.socketLister(d)() }

// socketLister returns ownConnections as a function that any thread may run, whatever its network namespace.
func (b *Binder) socketLister(d *diag) func() ([]connection, error) {
	cfg := b.Config()
	wanted := onLink(zoned(cfg))
	return func() (found []connection, err error) {
		if len(cfg.Addresses) == 0 {
			return nil, nil
		}
		all, err := b.dumps.sockets.next(addresses(cfg), d.connections)
		for _, c := range all {
			if wanted(c.local(), c.link()) {
				found = append(found, c)
			}
		}
		return found, err
	}
}

// connections lists the connections with one of the local addresses, and perhaps others. It uses the older request
// (struct inet_diag_req in linux/inet_diag.h), for which the kernel walks its sockets once for both families.
func (d *diag) connections(addrs []netip.Addr) (found []connection, err error) {
	const (
		getTCPSockets = 18 // TCPDIAG_GETSOCK
		bytecode      = 1  // INET_DIAG_REQ_BYTECODE
	)
	r := nl.NewNetlinkRequest(getTCPSockets, unix.NLM_F_DUMP)
	r.Sockets = d.shared
	r.AddRawData(slices.Concat(make([]byte, 4+len(connection{}.id)), nl.Uint32Attr(openStates), nl.Uint32Attr(0)))
	r.AddRawData(nl.NewRtAttr(bytecode, socketFilter(covering(addrs))).Serialize())
	d.wait(time.Until(d.deadline))
	err = r.ExecuteIter(unix.NETLINK_SOCK_DIAG, 0, func(message []byte) bool {
		if c, ok := readConnection(message); ok {
			found = append(found, c)
		}
		d.wait(time.Until(d.deadline))
		return true
	})
	return found, err
}

// resetAll resets the connections until a reset fails, and returns how many connections it has reset. The cookie
// in each ID prevents the kernel from destroying a listener instead of a connection that has ended.
func (d *diag) resetAll(connections []connection) (reset int, err error) {
	left := len(connections)
	for some := range slices.Chunk(connections, batchSize) {
		if !time.Now().Before(d.deadline) {
			return reset, fmt.Errorf("%d of %d are left: %w", left, len(connections), errTooLong)
		}
		requests := make([]*nl.NetlinkRequest, 0, len(some))
		for _, c := range some {
			r := nl.NewNetlinkRequest(nl.SOCK_DESTROY, unix.NLM_F_ACK) // struct inet_diag_req_v2 (sock_diag(7))
			r.AddRawData(slices.Concat([]byte{c.family, unix.IPPROTO_TCP, 0, 0}, nl.Uint32Attr(openStates), c.id[:]))
			requests = append(requests, r)
		}
		answers, err := pack(requests).sendTo(unix.NETLINK_SOCK_DIAG)
		for _, answer := range answers {
			switch {
			case answer == nil:
				reset++
				left--
			case errors.Is(answer, unix.ENOENT), errors.Is(answer, unix.ESTALE):
				left--
			default:
				err = answer
			}
		}
		if err != nil {
			return reset, fmt.Errorf("%d of %d are left: %w", left, len(connections), explainDiag(err))
		}
	}
	return reset, nil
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
