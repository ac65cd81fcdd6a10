package vip

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
)

// translated is a TCP connection whose destination the firewall has rewritten
// (DNAT, REDIRECT), as for a container's published port. No local socket need
// have the VIP.
type translated struct {
	Connection
	entry []byte // the conntrack message, which also serves to delete the entry
}

// From linux/netfilter/nfnetlink_conntrack.h and nf_conntrack_common.h.
const (
	ctaStatusMask = 26
	statusDNAT    = 1 << 5 // IPS_DST_NAT
)

// conntrack talks to the kernel's connection tracking (ctnetlink) until a deadline.
type conntrack struct{ *netlinkCall }

// isTracking reports whether the kernel tracks any connection. Asking ctnetlink would load its modules.
func isTracking() bool {
	count := sysctl("netfilter/nf_conntrack_count")
	return count != "" && count != "0"
}

// isReplicated reports whether a program follows every change of the tracked connections, as conntrackd does to copy them
// to the other hosts. It reads the netlink sockets of this network namespace:
//
//	sk Eth Pid Groups Rmem Wmem Dump Locks Drops Inode
func isReplicated() bool {
	const changes = 1<<(unix.NFNLGRP_CONNTRACK_NEW-1) | 1<<(unix.NFNLGRP_CONNTRACK_UPDATE-1) | 1<<(unix.NFNLGRP_CONNTRACK_DESTROY-1)
	sockets, _ := os.ReadFile("/proc/thread-self/net/netlink") // none after an error
	for line := range strings.Lines(string(sockets)) {
		var socket string
		var protocol, port, groups uint32
		_, err := fmt.Sscanf(line, "%s %d %d %x", &socket, &protocol, &port, &groups)
		if err == nil && protocol == unix.NETLINK_NETFILTER && groups&changes == changes {
			return true
		}
	}
	return false
}

func (c conntrack) ask(operation, flags int, body []byte, take func([]byte) bool) error {
	r := nl.NewNetlinkRequest(unix.NFNL_SUBSYS_CTNETLINK<<8|operation, flags)
	r.Sockets = c.shared
	r.AddRawData(body)
	c.wait(time.Until(c.deadline))
	return r.ExecuteIter(unix.NETLINK_NETFILTER, 0, take)
}

// list returns the open translated connections to the VIPs. After an error it returns those found so far.
func (c conntrack) list(addrs []netip.Addr) (found []translated, err error) {
	isVIP := among(addrs)
	status := binary.BigEndian.AppendUint32(nil, statusDNAT) // older kernels ignore the filter
	body := append([]byte{unix.AF_UNSPEC, nl.NFNETLINK_V0, 0, 0}, nl.NewRtAttr(nl.CTA_STATUS, status).Serialize()...)
	body = append(body, nl.NewRtAttr(ctaStatusMask, status).Serialize()...)
	err = c.ask(nl.IPCTNL_MSG_CT_GET, unix.NLM_F_DUMP, body, func(entry []byte) bool {
		if ends, ok := readTranslated(entry); ok && isVIP(ends.Address.Addr()) {
			found = append(found, translated{ends, bytes.Clone(entry)})
		}
		c.wait(time.Until(c.deadline))
		return true
	})
	if err != nil {
		return found, fmt.Errorf("list translated connections: %w", explainConntrack(err))
	}
	return found, nil
}

// remove deletes the entry of a connection, so that its packets are no longer translated.
func (c conntrack) remove(t translated) error {
	err := c.ask(nl.IPCTNL_MSG_CT_DELETE, unix.NLM_F_ACK, t.entry, func([]byte) bool { return true })
	if err != nil && !errors.Is(err, unix.ENOENT) {
		return fmt.Errorf("delete the translated connection of %s: %w", t.Client, explainConntrack(err))
	}
	return nil
}

func explainConntrack(err error) error {
	switch {
	case errors.Is(err, unix.EAGAIN):
		return errTooLong
	case errors.Is(err, unix.EINVAL), errors.Is(err, unix.EPROTONOSUPPORT):
		return fmt.Errorf("%w (the module nf_conntrack_netlink is needed)", err)
	}
	return explainNetlink(err)
}

// addUntranslated creates a short-lived entry without NAT, unless the connection has one. Otherwise its next packet would
// pass the firewall's NAT rules as a new one: a client's ACK would be redirected, and a tickle masqueraded. zone is the
// value of CTA_ZONE, or nil.
func (c conntrack) addUntranslated(t Connection, zone []byte) error {
	family := byte(unix.AF_INET6)
	if t.Client.Addr().Is4() {
		family = unix.AF_INET
	}
	const (
		seconds   = 10
		beLiberal = 0x08 // IP_CT_TCP_FLAG_BE_LIBERAL: the entry knows no sequence numbers, so none is invalid
	)
	info := nl.NewRtAttr(unix.NLA_F_NESTED|nl.CTA_PROTOINFO, nil)
	tcp := info.AddRtAttr(unix.NLA_F_NESTED|nl.CTA_PROTOINFO_TCP, nil)
	tcp.AddRtAttr(nl.CTA_PROTOINFO_TCP_STATE, []byte{nl.TCP_CONNTRACK_ESTABLISHED})
	tcp.AddRtAttr(nl.CTA_PROTOINFO_TCP_FLAGS_ORIGINAL, []byte{beLiberal, beLiberal}) // value and mask
	tcp.AddRtAttr(nl.CTA_PROTOINFO_TCP_FLAGS_REPLY, []byte{beLiberal, beLiberal})
	body := slices.Concat(
		[]byte{family, nl.NFNETLINK_V0, 0, 0},
		tupleAttribute(nl.CTA_TUPLE_ORIG, t.Client, t.Address),
		tupleAttribute(nl.CTA_TUPLE_REPLY, t.Address, t.Client),
		nl.NewRtAttr(nl.CTA_TIMEOUT, binary.BigEndian.AppendUint32(nil, seconds)).Serialize(),
		info.Serialize(),
	)
	if len(zone) > 0 {
		body = append(body, nl.NewRtAttr(nl.CTA_ZONE, zone).Serialize()...)
	}
	err := c.ask(nl.IPCTNL_MSG_CT_NEW, unix.NLM_F_CREATE|unix.NLM_F_EXCL|unix.NLM_F_ACK, body, func([]byte) bool { return true })
	if err != nil && !errors.Is(err, unix.EEXIST) { // a packet was quicker
		return fmt.Errorf("replace the translated connection of %s: %w", t.Client, explainConntrack(err))
	}
	return nil
}

// zone returns the value of CTA_ZONE, or nil.
func (t translated) zone() []byte {
	return netstate.Attribute(t.entry[nl.SizeofNfgenmsg:], nl.CTA_ZONE)
}

// keepFromNAT adds an untranslated entry for each connection, as far as it can. Most hosts masquerade nothing that
// comes from a VIP, so a failure is no error.
func keepFromNAT(connections []Connection) {
	if !isTracking() {
		return
	}
	call, err := openCall(unix.NETLINK_NETFILTER, time.Now().Add(resetLimit))
	if err != nil {
		return
	}
	defer call.socket.Close()
	for _, c := range connections {
		if (conntrack{call}).addUntranslated(c, nil) != nil {
			return
		}
	}
}

// tupleAttribute encodes one direction of a TCP connection.
func tupleAttribute(direction int, from, to netip.AddrPort) []byte {
	source := nl.CTA_IP_V4_SRC
	destination := nl.CTA_IP_V4_DST
	if from.Addr().Is6() {
		source = nl.CTA_IP_V6_SRC
		destination = nl.CTA_IP_V6_DST
	}
	tuple := nl.NewRtAttr(unix.NLA_F_NESTED|direction, nil)
	ips := tuple.AddRtAttr(unix.NLA_F_NESTED|nl.CTA_TUPLE_IP, nil)
	ips.AddRtAttr(source, from.Addr().AsSlice())
	ips.AddRtAttr(destination, to.Addr().AsSlice())
	ports := tuple.AddRtAttr(unix.NLA_F_NESTED|nl.CTA_TUPLE_PROTO, nil)
	ports.AddRtAttr(nl.CTA_PROTO_NUM, []byte{unix.IPPROTO_TCP})
	ports.AddRtAttr(nl.CTA_PROTO_SRC_PORT, binary.BigEndian.AppendUint16(nil, from.Port()))
	ports.AddRtAttr(nl.CTA_PROTO_DST_PORT, binary.BigEndian.AppendUint16(nil, to.Port()))
	return tuple.Serialize()
}

// readTranslated reads the original direction of an entry; false unless it is an open TCP connection with DNAT.
func readTranslated(entry []byte) (Connection, bool) {
	if len(entry) < nl.SizeofNfgenmsg {
		return Connection{}, false
	}
	entry = entry[nl.SizeofNfgenmsg:]
	status := netstate.Attribute(entry, nl.CTA_STATUS)
	state := netstate.Attribute(entry, nl.CTA_PROTOINFO, nl.CTA_PROTOINFO_TCP, nl.CTA_PROTOINFO_TCP_STATE)
	translated := len(status) == 4 && binary.BigEndian.Uint32(status)&statusDNAT != 0
	open := len(state) == 1 && state[0] != nl.TCP_CONNTRACK_TIME_WAIT && state[0] != nl.TCP_CONNTRACK_CLOSE
	if !translated || !open {
		return Connection{}, false
	}
	tuple := netstate.Attribute(entry, nl.CTA_TUPLE_ORIG)
	end := func(v4, v6, port uint16) netip.AddrPort {
		ip, ok := netip.AddrFromSlice(netstate.Attribute(tuple, nl.CTA_TUPLE_IP, v4))
		if !ok {
			ip, _ = netip.AddrFromSlice(netstate.Attribute(tuple, nl.CTA_TUPLE_IP, v6))
		}
		number := netstate.Attribute(tuple, nl.CTA_TUPLE_PROTO, port)
		if len(number) != 2 {
			return netip.AddrPort{}
		}
		return netip.AddrPortFrom(ip, binary.BigEndian.Uint16(number))
	}
	c := Connection{
		Address: end(nl.CTA_IP_V4_DST, nl.CTA_IP_V6_DST, nl.CTA_PROTO_DST_PORT),
		Client:  end(nl.CTA_IP_V4_SRC, nl.CTA_IP_V6_SRC, nl.CTA_PROTO_SRC_PORT),
	}
	return c, c.Address.IsValid() && c.Client.IsValid()
}
