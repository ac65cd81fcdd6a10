package bpf

import (
	"net/netip"
	"slices"

	"github.com/cilium/ebpf/asm"
	"github.com/vishvananda/netlink"
)

// This file generates the relay's programs. The relay serves networks where a load balancer may send a VIP's packets to
// any host: a standby tunnels them to the holder over VXLAN, and the replies return the same way.
//
// The uplink is the interface that has this host's node IP. A flow is one client's connection or conversation with a
// VIP. The standbys learn who holds from the holder's keepalives, which the kernel handles without the daemon. A
// tunnelled packet enters through the uplink again, and so meets the holder's gate. A wrong or stale holder therefore
// only loses packets.

// Fields and sizes in the programs of the relay.
const (
	// Offsets in struct bpf_tunnel_key (linux/bpf.h).
	keyNumber = 0
	keyRemote = 4
	keyTTL    = 21
	keySize   = 28 // the 28 bytes that every kernel supports

	// Offsets in the key of a flow: the client's address, the VIP, their ports and the protocol. IPv4 addresses are
	// mapped.
	FlowClient   = 0
	FlowFloating = 16
	FlowPorts    = 32
	FlowProtocol = 36
	FlowSize     = 40

	EthernetSize  = 14
	VXLANOverhead = 50 // IPv4, UDP, VXLAN and Ethernet headers (RFC 7348 §5)

	protocolOther = 255 // pseudo-protocol for fragments and anything but TCP and UDP
)

// markTunnelled marks a packet that came through the tunnel, in skb->tc_index. Such a
// packet is never tunnelled again.
const markTunnelled = 0x7670

// A keepalive (greeting) is an Ethernet frame with a local experimental
// EtherType (IEEE 802 §9.2.3). It holds a kind and a term, both big-endian.
const (
	KeepaliveEtherType = 0x88b5 // ETH_P_802_EX1
	keepaliveTerm      = 8
	keepaliveSize      = 16

	KeepaliveHolder    = 1 // the sender is the holder
	KeepaliveConfirmed = 2 // the sender is the holder and receives this host's replies
	keepaliveReply     = 3
	KeepaliveQuery     = 4 // the sender asks who the holder is
)

// Place is an attachment point of the relay's programs.
type Place int

// The places.
const (
	FromTunnel Place = iota // tunnel ingress
	FromUplink              // uplink ingress, after the gate
	ToUplink                // uplink egress, after the gate
)

// String names the place.
func (h Place) String() string { return [...]string{"from_tunnel", "from_uplink", "to_uplink"}[h] }

// RelayPrograms assembles the programs of a relay.
type RelayPrograms struct {
	Config Config
	// Page is the descriptor of the map with the [Page]. The next three are descriptors of maps too.
	Page int
	// Peers has the node IPs of the members, each with the time of its last reply.
	Peers int
	// Open has the established TCP connections, and Flows all other flows.
	Open   int
	Flows  int
	Uplink int    // interface index
	MAC    []byte // of the uplink
	MTU    int    // of the uplink
}

// Assemble returns the program for one place.
func (p RelayPrograms) Assemble(h Place) asm.Instructions {
	body := map[Place]func() asm.Instructions{FromTunnel: p.fromTunnel, FromUplink: p.fromUplink, ToUplink: p.toUplink}[h]()
	return slices.Concat(
		asm.Instructions{asm.Mov.Reg(skb, asm.R1)},
		body,
		section("end", Exit(map[Place]netlink.TcAct{FromTunnel: Drop, FromUplink: Pass, ToUplink: Pass}[h])),
	)
}

// fromTunnel accepts only packets from a member with a valid key: keepalives,
// client packets to a VIP, and replies to clients. A packet to a VIP continues
// as if it had arrived on the uplink, where the gate decides. A reply leaves
// through the uplink, unless the client is a local process.
func (p RelayPrograms) fromTunnel() asm.Instructions {
	remember := append(asm.Instructions{asm.LoadMem(regMember, asm.RFP, receivedKey+keyRemote, asm.Word)}, p.recordFlow("tunnel")...)
	if p.Config.Relay.Direct {
		remember = nil // replies never return through the tunnel
	}
	return slices.Concat(
		asm.Instructions{
			asm.Mov.Reg(asm.R1, skb),
			asm.Mov.Reg(asm.R2, asm.RFP),
			asm.Add.Imm(asm.R2, receivedKey),
			asm.Mov.Imm(asm.R3, keySize),
			asm.Mov.Imm(asm.R4, 0),
			fills(asm.FnSkbGetTunnelKey.Call(), receivedKey, keySize),
			asm.JNE.Imm(asm.R0, 0, "end"),
			asm.LoadMem(asm.R1, asm.RFP, receivedKey+keyNumber, asm.Word),
			asm.LoadMapValue(asm.R9, p.Page, 0),
			asm.LoadMem(asm.R2, asm.R9, pageKeys, asm.Word),
			asm.JEq.Reg(asm.R1, asm.R2, "known"),
			asm.LoadMem(asm.R2, asm.R9, pageKeys+4, asm.Word),
			asm.JEq.Reg(asm.R1, asm.R2, "known"),
		},
		Exit(Pass), // to the relay of another group, see dropUnclaimed
		section("known", p.lookUp(p.Peers, receivedKey+keyRemote)),
		asm.Instructions{
			asm.JEq.Imm(asm.R0, 0, "end"),
			asm.Mov.Reg(asm.R7, asm.R0), // points to the time of this member's last reply
			asm.LoadMem(asm.R0, skb, offsetProtocol, asm.Word),
			asm.JEq.Imm(asm.R0, ethertype(KeepaliveEtherType), "greeting"),
		},
		p.match(Ingress, "for_service"),
		p.match(Egress, "for_client"),
		asm.Instructions{asm.Ja.Label("end")},

		section("for_service", readFlags("request")),
		p.clamp(),
		remember,
		asm.Instructions{
			asm.Mov.Imm(asm.R0, markTunnelled),
			asm.StoreMem(skb, offsetIndex, asm.R0, asm.Word),
		},
		section("into_host", p.intoHost()),

		section("for_client", match16(flow+FlowClient, []netip.Addr{p.Config.Relay.Own}, "into_host")),
		readFlags("reply"),
		p.findFlow("reply", "to_client"),
		asm.Instructions{
			asm.JEq.Imm(regMember, 0, "into_host"),
			asm.Mov.Imm(asm.R0, markForeignSource).WithSymbol("to_client"),
			asm.StoreMem(skb, offsetIndex, asm.R0, asm.Word),
			asm.Mov.Imm(asm.R1, int32(p.Uplink)), //nolint:gosec // an index of a link
			asm.Mov.Imm(asm.R2, 0),
			asm.Mov.Imm(asm.R3, 0),
			asm.Mov.Imm(asm.R4, 0),
			asm.FnRedirectNeigh.Call(),
			asm.Return(),
		},
		section("greeting", p.handleKeepalive()),
	)
}

// handleKeepalive handles a keepalive: it records the holder and replies.
func (p RelayPrograms) handleKeepalive() asm.Instructions {
	return slices.Concat(
		loadHeader("greeting_read", 0, keepaliveSize, "end"),
		asm.Instructions{
			asm.FnKtimeGetBootNs.Call(),
			asm.LoadMem(asm.R8, asm.RFP, buffer, asm.Word),
			asm.HostTo(asm.BE, asm.R8, asm.Word),
			asm.JEq.Imm(asm.R8, keepaliveReply, "answer"),
			asm.JEq.Imm(asm.R8, KeepaliveQuery, "asked"),
			asm.LoadMem(asm.R1, asm.RFP, buffer+keepaliveTerm, asm.DWord),
			asm.HostTo(asm.BE, asm.R1, asm.DWord),
			asm.LoadMem(asm.R2, asm.R9, pageUntil, asm.DWord),
			asm.JSGE.Reg(asm.R0, asm.R2, "newer"), // no holder is known
			asm.LoadMem(asm.R2, asm.R9, pageTerm, asm.DWord),
			asm.JLT.Reg(asm.R1, asm.R2, "end"), // a keepalive from an earlier holder
			asm.StoreMem(asm.R9, pageTerm, asm.R1, asm.DWord).WithSymbol("newer"),
			asm.LoadMem(asm.R1, asm.RFP, receivedKey+keyRemote, asm.Word),
			asm.StoreMem(asm.R9, pageHolder, asm.R1, asm.Word),
			asm.LoadImm(asm.R1, p.Config.Relay.Valid.Nanoseconds(), asm.DWord),
			asm.Add.Reg(asm.R0, asm.R1),
			asm.StoreMem(asm.R9, pageUntil, asm.R0, asm.DWord),
			asm.JNE.Imm(asm.R8, KeepaliveConfirmed, "reply"),
			asm.StoreMem(asm.R9, pageProven, asm.R0, asm.DWord),
		},
		section("reply", storeKind(keepaliveReply)),
		copySlots(output+keepaliveTerm, buffer+keepaliveTerm, slotSize),
		asm.Instructions{
			asm.Ja.Label("send"),

			asm.LoadMem(asm.R1, asm.R9, pageDeadline, asm.DWord).WithSymbol("asked"),
			asm.JSGE.Reg(asm.R0, asm.R1, "end"), // this host does not hold
			asm.LoadMem(asm.R1, asm.R9, pageHeld, asm.DWord),
			asm.HostTo(asm.BE, asm.R1, asm.DWord),
			storeSlot(output+keepaliveTerm, asm.R1),
		},
		storeKind(KeepaliveConfirmed), // the request itself proves that the path works
		section("send", storeBytes(asm.Mov.Imm(asm.R2, EthernetSize), keepaliveSize)),
		asm.Instructions{asm.LoadMem(asm.R7, asm.RFP, receivedKey+keyRemote, asm.Word)},
		intoTunnel(p.Config.Relay.Tunnel),
		asm.Instructions{
			asm.StoreMem(asm.R7, 0, asm.R0, asm.DWord).WithSymbol("answer"),
		},
	)
}

// storeKind writes a keepalive's kind to the output.
func storeKind(kind byte) asm.Instructions { return storeConstant(output, 0, 0, 0, kind) }

// fromUplink forgets a tunnelled flow once it arrives directly, so that its
// replies leave directly too.
func (p RelayPrograms) fromUplink() asm.Instructions {
	return slices.Concat(
		asm.Instructions{
			asm.LoadMem(asm.R0, skb, offsetIndex, asm.Word),
			asm.JEq.Imm(asm.R0, markTunnelled, "end"),
		},
		p.skipUnrelated(),
		p.match(Ingress, "direct"),
		asm.Instructions{asm.Ja.Label("end")},
		section("direct", p.forgetFlow()),
	)
}

// toUplink returns the service's replies through the host that received the
// client's packets. While another host holds, it also tunnels packets from
// local processes and containers to a VIP straight to the holder, since a load
// balancer might send them back here.
func (p RelayPrograms) toUplink() asm.Instructions {
	flags := readFlags("request")
	if p.Config.Relay.Direct {
		flags = asm.Instructions{asm.Mov.Imm(regFlags, 0)} // the relay would not see the connection end
	}
	return slices.Concat(
		asm.Instructions{
			asm.LoadMem(asm.R0, skb, offsetIndex, asm.Word),
			asm.JEq.Imm(asm.R0, markForeignSource, "end"), // another host's reply, in transit
			asm.LoadMapValue(asm.R9, p.Page, 0),
		},
		p.skipUnrelated(),
		p.match(Egress, "from_service"),
		p.match(Ingress, "from_client"),
		asm.Instructions{asm.Ja.Label("end")},

		section("from_service", readFlags("reply")),
		p.clamp(),
		p.findFlow("reply", "portless"),
		asm.Instructions{asm.Ja.Label("way_back")},
		section("portless", otherFlow("end")),
		p.lookUp(p.Flows, flow),
		asm.Instructions{
			asm.JEq.Imm(asm.R0, 0, "end"),
			asm.LoadMem(regMember, asm.R0, 0, asm.Word),
			asm.Mov.Reg(asm.R7, regMember).WithSymbol("way_back"),
			asm.JEq.Imm(asm.R7, 0, "end"),
			asm.Ja.Label("tunnel"),
		},

		section("from_client", asm.Instructions{
			asm.FnKtimeGetBootNs.Call(),
			asm.LoadMem(asm.R1, asm.R9, pageDeadline, asm.DWord),
			asm.JSLT.Reg(asm.R0, asm.R1, "end"), // this host holds
		}),
		p.isOwnFrame("end"),
		flags,
		asm.Instructions{asm.Mov.Imm(regMember, 0)},
		p.recordFlow("client"),
		toHolder(p.Config.Relay.Tunnel, "end"),
	)
}

// toHolder tunnels a packet to the holder, or jumps to nobody if none is known.
// R9 points to the page.
func toHolder(tunnel int, nobody string) asm.Instructions {
	return slices.Concat(
		asm.Instructions{
			asm.LoadMem(asm.R7, asm.R9, pageUntil, asm.DWord),
			asm.FnKtimeGetBootNs.Call(),
			asm.JSGE.Reg(asm.R0, asm.R7, nobody),
			asm.LoadMem(asm.R7, asm.R9, pageHolder, asm.Word),
		},
		intoTunnel(tunnel),
	)
}

// intoTunnel tunnels a packet to the member whose address is in R7, and
// returns. R9 points to the page.
//
// It sets Don't Fragment, unless the packet exceeds the uplink's MTU and is
// fragmented here anyway. Azure fragments packets without that flag at 1,400
// bytes, and drops fragments that arrive out of order.
func intoTunnel(tunnel int) asm.Instructions {
	const (
		dontFragment = 4 // BPF_F_DONT_FRAGMENT
		headers      = EthernetSize + IPv6Size + TCPSize
	)
	return slices.Concat(
		asm.Instructions{
			asm.LoadMem(asm.R0, skb, offsetSegment, asm.Word).WithSymbol("tunnel"),
			asm.Add.Imm(asm.R0, headers),
			asm.JNE.Imm(asm.R0, headers, "sized"), // a GSO packet
			asm.LoadMem(asm.R0, skb, offsetLen, asm.Word),
			asm.LoadMem(asm.R1, asm.R9, pageRoom, asm.Word).WithSymbol("sized"),
			asm.Mov.Imm(asm.R4, 0),
			asm.JGT.Reg(asm.R0, asm.R1, "split"),
			asm.Mov.Imm(asm.R4, dontFragment),
		},
		section("split", asm.Instructions{
			asm.LoadMem(asm.R0, asm.R9, pageKeys, asm.Word),
			toField(asm.R0, tunnelKey+keyNumber, asm.Word),
			toField(asm.R7, tunnelKey+keyRemote, asm.Word),
			asm.Or.Reg(asm.R0, asm.R7),
			storeSlot(tunnelKey, asm.R0),
		}),
		zeros(tunnelKey+slotSize, keySize-slotSize),
		storeConstant(tunnelKey+keyTTL, 64),
		asm.Instructions{
			asm.Mov.Reg(asm.R1, skb),
			asm.Mov.Reg(asm.R2, asm.RFP),
			asm.Add.Imm(asm.R2, tunnelKey),
			asm.Mov.Imm(asm.R3, keySize),
			asm.FnSkbSetTunnelKey.Call(),
			asm.Mov.Imm(asm.R1, int32(tunnel)), //nolint:gosec // an index of a link
			asm.Mov.Imm(asm.R2, 0),
			asm.FnRedirect.Call(),
			asm.Return(),
		},
	)
}

// intoHost redirects a packet to the uplink's ingress.
func (p RelayPrograms) intoHost() asm.Instructions {
	return slices.Concat(
		storeConstant(output, p.MAC...),
		storeBytes(asm.Mov.Imm(asm.R2, 0), 6),
		asm.Instructions{
			asm.Mov.Imm(asm.R1, int32(p.Uplink)), //nolint:gosec // an index of a link
			asm.Mov.Imm(asm.R2, 1),               // BPF_F_INGRESS
			asm.FnRedirect.Call(),
			asm.Return(),
		},
	)
}
