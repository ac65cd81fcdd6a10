package vip

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// tickleWait is how long ResetTranslated waits for clients that do not answer. The switchover waits too.
const tickleWait = 100 * time.Millisecond

// ResetTranslated is like [Binder.ResetConnections] for connections that the
// firewall has redirected (DNAT, REDIRECT), such as to a container. Their
// sockets are out of reach, so it replaces their conntrack entries and sends
// tickle ACKs, whose replies this host's kernel then resets; see
// [Binder.Tickle]. That takes a round trip, during which the VIPs must stay
// bound and the gate open. It gives up after about 2 s, and does nothing while
// conntrackd copies the entries to other hosts.
func (b *Binder) ResetTranslated() error {
	var open []Connection
	err := b.eachTranslated(resetLimit, func(c conntrack, t translated) error {
		open = append(open, t.Connection)
		if err := c.remove(t); err != nil {
			return err
		}
		return c.addUntranslated(t.Connection, t.zone())
	})
	if len(open) > 0 {
		err = errors.Join(err, b.tickleAndWait(open))
	}
	if err != nil {
		return fmt.Errorf("reset connections: %w", err)
	}
	return nil
}

// eachTranslated calls f for each translated connection to the VIPs, until f fails or limit has passed. It leaves
// replicated ones alone: the next holder can carry them on, and would lose each that is deleted here.
func (b *Binder) eachTranslated(limit time.Duration, f func(conntrack, translated) error) error {
	addrs := addresses(b.Config())
	if len(addrs) == 0 || !isTracking() || isReplicated() {
		return nil
	}
	call, err := openCall(unix.NETLINK_NETFILTER, time.Now().Add(limit))
	if err != nil {
		return fmt.Errorf("list translated connections: %w", explainConntrack(err))
	}
	defer call.socket.Close()
	c := conntrack{call}
	all, incomplete := b.dumps.translated.next(addrs, c.list)
	if incomplete != nil {
		c.deadline = time.Now().Add(limit / 2) // for those that were found
	}
	isVIP := among(addrs)
	found := slices.DeleteFunc(slices.Clone(all), func(t translated) bool { return !isVIP(t.Address.Addr()) })
	for i, t := range found {
		if !time.Now().Before(c.deadline) {
			return fmt.Errorf("%d of %d translated connections are left: %w", len(found)-i, len(found), errTooLong)
		}
		if err := f(c, t); err != nil {
			return errors.Join(incomplete, err)
		}
	}
	return incomplete
}

// tickleAndWait tickles the clients, and returns when all have answered, or after tickleWait.
func (b *Binder) tickleAndWait(connections []Connection) error {
	waiting := make(map[string]map[netip.AddrPort]bool) // the clients, by network
	for _, c := range connections {
		network := "ip6:6" // TCP
		if c.Client.Addr().Is4() {
			network = "ip4:6"
		}
		if waiting[network] == nil {
			waiting[network] = make(map[netip.AddrPort]bool)
		}
		waiting[network][c.Client] = true
	}
	sockets := make(map[string]*net.IPConn)
	for network := range waiting {
		socket, err := net.ListenIP(network, nil) // gets a copy of each segment for this host
		if err != nil {
			return fmt.Errorf("listen for clients: %w", explainNetlink(err))
		}
		defer socket.Close()
		sockets[network] = socket
	}
	err := b.Tickle(connections)
	deadline := time.Now().Add(tickleWait)
	for network, socket := range sockets {
		_ = socket.SetReadDeadline(deadline) // can't fail on an open socket
		awaitSegments(socket, waiting[network])
	}
	return err
}

// awaitSegments reads until each of the clients has sent a TCP segment, or until the socket's deadline.
func awaitSegments(socket *net.IPConn, clients map[netip.AddrPort]bool) {
	segment := make([]byte, 128)
	for len(clients) > 0 {
		n, from, err := socket.ReadFromIP(segment)
		if err != nil {
			return
		}
		if ip, ok := netip.AddrFromSlice(from.IP); ok && n >= tcpSize {
			delete(clients, netip.AddrPortFrom(ip.Unmap(), binary.BigEndian.Uint16(segment)))
		}
	}
}

// forwarded lists the TCP connections to the VIPs that DNAT or IPVS passes on. After an error it returns
// those found so far.
func (b *Binder) forwarded() (found []Connection, err error) {
	err = b.eachTranslated(listLimit, func(_ conntrack, t translated) error {
		found = append(found, t.Connection)
		return nil
	})
	table, failed := os.Open("/proc/thread-self/net/ip_vs_conn")
	if errors.Is(failed, fs.ErrNotExist) {
		return found, err
	}
	if failed != nil {
		return found, errors.Join(err, failed)
	}
	defer table.Close()
	balanced, failed := readIPVS(table, among(addresses(b.Config())), time.Now().Add(listLimit))
	return append(found, balanced...), errors.Join(err, failed)
}

// readIPVS reads the established TCP connections to the VIPs from the lines of ip_vs_conn:
//
//	Pro FromIP   FPrt ToIP     TPrt DestIP   DPrt State       Expires PEName PEData
func readIPVS(table io.Reader, isVIP func(netip.Addr) bool, deadline time.Time) (found []Connection, err error) {
	lines := bufio.NewScanner(table)
	for lines.Scan() {
		if !time.Now().Before(deadline) {
			return found, fmt.Errorf("list the connections of IPVS: %w", errTooLong)
		}
		f := strings.Fields(lines.Text())
		if len(f) < 8 || f[0] != "TCP" || f[7] != "ESTABLISHED" {
			continue
		}
		if c := (Connection{Address: ipvsEnd(f[3], f[4]), Client: ipvsEnd(f[1], f[2])}); isVIP(c.Address.Addr()) && c.Client.IsValid() {
			found = append(found, c)
		}
	}
	return found, lines.Err()
}

// ipvsEnd parses a hexadecimal address and port, or returns the zero value if
// they are invalid.
func ipvsEnd(address, port string) netip.AddrPort {
	bytes, _ := hex.DecodeString(strings.ReplaceAll(address, ":", ""))
	ip, ok := netip.AddrFromSlice(bytes)
	number, err := strconv.ParseUint(port, 16, 16)
	if !ok || err != nil {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(ip, uint16(number))
}
