package lan

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/mdlayher/packet"
	"github.com/vishvananda/netlink"
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
)

// ErrNoSource means that this host has no address from which it could ask.
var ErrNoSource = errors.New("this host has no address there")

// Listen opens a socket for ARP or IPv6 packets on an interface. It receives what filter accepts.
func Listen(index int, is6 bool, filter []bpf.Instruction) (*packet.Conn, error) {
	if is6 {
		return listenFor(unix.ETH_P_IPV6, index, filter)
	}
	return listenFor(unix.ETH_P_ARP, index, filter)
}

// listenFor opens a socket for an Ethernet protocol. The index 0 means all interfaces.
func listenFor(protocol, index int, filter []bpf.Instruction) (*packet.Conn, error) {
	raw, err := bpf.Assemble(filter)
	if err != nil {
		return nil, err
	}
	return packet.Listen(&net.Interface{Index: index}, packet.Datagram, protocol, &packet.Config{Filter: raw})
}

func ethernet(name string) (*netlink.LinkAttrs, error) {
	link, err := netlink.LinkByName(name)
	if err != nil {
		return nil, fmt.Errorf("find %s: %w", name, err)
	}
	if !HasNeighbours(link.Attrs()) {
		return nil, fmt.Errorf("%s has no neighbours", name)
	}
	return link.Attrs(), nil
}

// Ask implements [Network].
func (Linux) Ask(q Question) (net.HardwareAddr, error) {
	link, err := ethernet(q.Link)
	if err != nil {
		return nil, err
	}
	r := Request{MAC: [6]byte(link.HardwareAddr), From: Source(link.Index, []netip.Addr{q.Target}), Target: q.Target, Offer: q.Offer}
	if !r.From.IsValid() && !q.VIP {
		return nil, ErrNoSource
	}
	conn, err := Listen(link.Index, q.Target.Is6(), ReplyFilter(q.Target.Is6()))
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", q.Link, err)
	}
	defer closeLater(conn)
	timeout := Timeout
	if q.To == nil && !q.VIP {
		// A host with proxy ARP would answer a broadcast too, and the kernel would take its reply for the machine's new
		// hardware address. So a known machine is asked directly, and all are asked only if it is silent.
		if known := cachedMAC(link.Index, q.Target); known != nil {
			timeout /= 2
			if mac, err := askAt(conn, r, q, known, timeout); mac != nil || err != nil {
				return mac, err
			}
		}
	}
	if q.To == nil {
		q.To = r.Destination()
	}
	return askAt(conn, r, q, q.To, timeout)
}

// askAt sends the request for q to a hardware address, and returns who has answered in time, or nil.
func askAt(conn *packet.Conn, r Request, q Question, to net.HardwareAddr, timeout time.Duration) (net.HardwareAddr, error) {
	if err := send(conn, r, to); err != nil {
		return nil, fmt.Errorf("ask for %s on %s: %w", q.Target, q.Link, err)
	}
	_ = conn.SetReadDeadline(time.Now().Add(timeout))
	mac, err := receive(conn, func(reply []byte, from net.HardwareAddr) bool {
		return r.Claimed(reply) == q.Target && q.Counts(from)
	})
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, nil
	}
	return mac, err
}

// cachedMAC returns the hardware address that the kernel has for a neighbour, or nil.
func cachedMAC(index int, ip netip.Addr) net.HardwareAddr {
	entries, _ := netstate.Neighbours(index) // none after an error
	for _, entry := range entries {
		if addressOf(entry.IP) == ip && len(entry.HardwareAddr) > 0 { // the kernel lists that only while it is valid
			return entry.HardwareAddr
		}
	}
	return nil
}

// closeLater does not wait, since closing a packet socket takes an RCU grace period. Nothing is buffered.
func closeLater(conn *packet.Conn) { go conn.Close() }

func send(conn *packet.Conn, r Request, to net.HardwareAddr) error {
	_ = conn.SetWriteDeadline(time.Now().Add(Timeout)) // can't fail on an open socket
	_, err := conn.WriteTo(r.Packet(), &packet.Addr{HardwareAddr: to})
	return err
}

// AwaitOffer implements [Network].
func (Linux) AwaitOffer(ctx context.Context, name string, vips []netip.Addr) (Offer, net.HardwareAddr, error) {
	is6 := vips[0].Is6()
	var offer Offer
	from, err := awaitRequest(ctx, name, is6, func(request []byte, _ net.HardwareAddr) bool {
		var target netip.Addr
		offer, target = offered(request, is6)
		return slices.Contains(vips, target)
	})
	return offer, from, err
}

// wantedFunc chooses among the packets that arrive.
type wantedFunc func(payload []byte, from net.HardwareAddr) bool

// awaitRequest returns the sender of the first request that is wanted, or an error once ctx is done.
func awaitRequest(ctx context.Context, name string, is6 bool, wanted wantedFunc) (net.HardwareAddr, error) {
	link, err := ethernet(name)
	if err != nil {
		return nil, err
	}
	conn, err := Listen(link.Index, is6, requestFilter(is6))
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", name, err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // ends receive
	return receive(conn, wanted)
}

// receive returns the sender of the first packet that is wanted.
func receive(conn *packet.Conn, wanted wantedFunc) (net.HardwareAddr, error) {
	buffer := make([]byte, 256)
	for {
		n, from, err := conn.ReadFrom(buffer)
		if err != nil {
			return nil, err
		}
		mac := from.(*packet.Addr).HardwareAddr
		if wanted(buffer[:n], mac) {
			return mac, nil
		}
	}
}
