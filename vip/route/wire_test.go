//go:build integration

package route

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// probePort marks the packets of a test.
const probePort = 9

// wire sees the packets that leave a host with two interfaces. Its neighbours exist only as permanent entries, whose MAC
// address ends in the last byte of the IP address. The host's own default gateway is neighbour 254.
type wire struct {
	t  *testing.T
	fd int
}

// newWire gives the test a namespace, and returns the path of an instance too.
func newWire(t *testing.T) (wire, string) {
	t.Helper()
	instance := network(t)
	commands := []string{
		"link add eth1 type veth peer name peer1", "link set eth1 up", "link set peer1 up", "address add 198.51.100.4/24 dev eth1",
		"route add default via 192.0.2.254", "route add default via 2001:db8::fe",
	}
	for _, n := range [][2]string{
		{"192.0.2.1", "eth0"},
		{"192.0.2.2", "eth0"},
		{"192.0.2.254", "eth0"},
		{"10.2.0.7", "eth0"},
		{"198.51.100.1", "eth1"},
		{"2001:db8::1", "eth0"},
		{"2001:db8::2", "eth0"},
		{"2001:db8::fe", "eth0"},
	} {
		commands = append(commands, fmt.Sprintf("neighbour add %s dev %s lladdr 02:00:00:00:00:%02x", n[0], n[1], netip.MustParseAddr(n[0]).As16()[15]))
	}
	commands = append(commands, "address change 2001:db8::10/128 dev eth0 nodad preferred_lft 0") // as vipd binds it
	batch := exec.Command("ip", "-batch", "-")
	batch.Stdin = strings.NewReader(strings.Join(commands, "\n"))
	if out, err := batch.CombinedOutput(); err != nil {
		t.Fatalf("ip -batch: %v: %s", err, out)
	}
	must(t, os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0o600))
	for _, link := range []string{"all", "eth0", "eth1"} {
		must(t, os.WriteFile("/proc/sys/net/ipv4/conf/"+link+"/rp_filter", []byte("0"), 0o600))
	}
	w := wire{t: t}
	w.fd = w.socket(unix.AF_PACKET, unix.SOCK_RAW, int(binary.NativeEndian.Uint16([]byte{0, unix.ETH_P_ALL})))
	must(t, unix.SetsockoptTimeval(w.fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &unix.Timeval{Sec: 10}))
	return w, instance
}

func (w wire) socket(family, kind, protocol int) int {
	fd, err := unix.Socket(family, kind|unix.SOCK_CLOEXEC, protocol)
	must(w.t, err)
	w.t.Cleanup(func() { _ = unix.Close(fd) })
	return fd
}

// probe is a packet to send.
type probe struct {
	to, from string
	device   string // to which the socket is bound
	arrives  string // the peer through which the packet comes in, to be forwarded
	mark     int
	size     int  // of the UDP payload
	syn      bool // TCP instead of UDP
}

func sockaddr(addr string, port int) unix.Sockaddr {
	a := netip.MustParseAddr(addr)
	if a.Is4() {
		return &unix.SockaddrInet4{Addr: a.As4(), Port: port}
	}
	return &unix.SockaddrInet6{Addr: a.As16(), Port: port}
}

// send returns the error of the socket, or describes the first packet that leaves.
func (w wire) send(p probe) string {
	if p.arrives != "" {
		w.inject(p)
		return w.next(p)
	}
	kind := unix.SOCK_DGRAM
	if p.syn {
		kind = unix.SOCK_STREAM
	}
	fd, err := unix.Socket(familyOf(netip.MustParseAddr(p.to)), kind|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	must(w.t, err)
	defer unix.Close(fd)
	must(w.t, unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_MARK, p.mark))
	must(w.t, unix.BindToDevice(fd, p.device))
	if p.from != "" {
		must(w.t, unix.Bind(fd, sockaddr(p.from, 0)))
	}
	if err = unix.Connect(fd, sockaddr(p.to, probePort)); err == nil {
		_, err = unix.Write(fd, make([]byte, p.size))
	}
	if err != nil && err != unix.EINPROGRESS {
		return err.Error()
	}
	return w.next(p)
}

// inject sends an empty IPv4 datagram to the host's interface at the other end of a peer.
func (w wire) inject(p probe) {
	peer, err := net.InterfaceByName(p.arrives)
	must(w.t, err)
	own, err := net.InterfaceByName(map[string]string{"peer": "eth0", "peer1": "eth1"}[p.arrives])
	must(w.t, err)
	packet := []byte{0x45, 0, 0, 28, 0, 0, 0, 0, 64, unix.IPPROTO_UDP, 0, 0}
	packet = append(append(packet, netip.MustParseAddr(p.from).AsSlice()...), netip.MustParseAddr(p.to).AsSlice()...)
	sum := uint32(0)
	for i := 0; i < len(packet); i += 2 {
		sum += uint32(binary.BigEndian.Uint16(packet[i:]))
	}
	binary.BigEndian.PutUint16(packet[10:], ^uint16(sum+sum>>16))
	to := &unix.SockaddrLinklayer{Ifindex: peer.Index, Halen: 6, Protocol: binary.NativeEndian.Uint16([]byte{8, 0})}
	copy(to.Addr[:], own.HardwareAddr)
	must(w.t, unix.Sendto(w.socket(unix.AF_PACKET, unix.SOCK_DGRAM, 0), append(packet, 0, 1, 0, probePort, 0, 8, 0, 0), 0, to))
}

// next describes the next packet for p that goes to a neighbour: its last byte, the source, and the size or the MSS.
func (w wire) next(p probe) string {
	for frame := make([]byte, 2000); ; {
		n, from, err := unix.Recvfrom(w.fd, frame, 0)
		if err == unix.EINTR {
			continue
		}
		must(w.t, err)
		link, _ := from.(*unix.SockaddrLinklayer)
		if link.Pkttype != unix.PACKET_OUTGOING || string(frame[:5]) != "\x02\x00\x00\x00\x00" {
			continue
		}
		packet := frame[14:n]
		source, payload := packet[12:16], packet[20:]
		if packet[0]>>4 == 6 {
			if source, payload = packet[8:24], packet[40:]; packet[6] == unix.IPPROTO_FRAGMENT {
				payload = payload[8:]
			}
		}
		if binary.BigEndian.Uint16(payload[2:]) != probePort {
			continue
		}
		text := fmt.Sprintf("via %d from %s", frame[5], addrOf(source))
		switch {
		case p.syn:
			text += fmt.Sprintf(" mss %d", binary.BigEndian.Uint16(payload[22:])) // the first option
		case p.size > 0:
			text += fmt.Sprintf(" size %d", len(packet))
		}
		return text
	}
}
