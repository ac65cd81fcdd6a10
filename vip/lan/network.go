package lan

import (
	"context"
	"net"
	"net/netip"
	"time"

	"github.com/vipd/vipd/internal/netstate"
)

// Timeout is how long a request waits for its reply. A machine on the link replies within a millisecond.
const Timeout = 100 * time.Millisecond

// Network is what a host can find out about its links. [Linux] is the real one.
type Network interface {
	// Link returns the state of an interface; the zero value if that is missing.
	Link(name string) Link
	// Paths names the interface to the default gateway and the one to a peer; "" where there is no route.
	Paths(peer netip.Addr) (uplink, toPeer string)
	// Neighbours lists the machines of one family that the kernel knows on an interface. It sends nothing.
	Neighbours(link string, is6 bool) []Neighbour
	// PortOf returns where a machine that has answered on an interface is attached. It sends nothing.
	PortOf(link string, mac net.HardwareAddr) Port
	// Ask sends one request, and returns who has answered within [Timeout]; nil if nobody has.
	Ask(Question) (net.HardwareAddr, error)
	// AwaitOffer blocks until a [Question] with an offer arrives for one of some VIPs of one family. It returns that and
	// its sender.
	AwaitOffer(ctx context.Context, link string, vips []netip.Addr) (Offer, net.HardwareAddr, error)
	// SendIntent does not wait for an answer.
	SendIntent(Intent) error
	// HearIntents calls heard for each [Intent] of one family that arrives on an interface, until ctx is done or it fails.
	HearIntents(ctx context.Context, link string, is6 bool, heard func(from net.HardwareAddr)) error
	// Ping reports whether the answer has come within [Timeout].
	Ping(Ping) bool
	// Knock waits up to [KnockTimeout] for the reply.
	Knock(Knock) Reply
	// AddressBeside returns this host's own address in the subnet of a VIP on an interface, or the zero Addr.
	AddressBeside(link string, vip netip.Addr) netip.Addr
	// WatchClients returns when a client is served, or else after about [Visit.Timeout]. It sends nothing.
	WatchClients(context.Context, Visit) Reception
	// Listeners lists the sockets on which this host listens; none after an error.
	Listeners() []netstate.Listener
	// IgnoresClients reports whether a client's attempt to connect arrives, and this host answers nobody. It blocks for
	// up to twice [Clients.Timeout], and sends nothing.
	IgnoresClients(context.Context, Clients) bool
}

// Link is the state of an interface.
type Link struct {
	Up       bool
	Carrier  bool
	Ethernet bool // it has neighbours, which use ARP or neighbour discovery
	Virtual  bool // no packet arrives on it, as on lo
}

// Neighbour is another machine on a link.
type Neighbour struct {
	Addr    netip.Addr
	MAC     net.HardwareAddr // nil for the gateway
	Gateway bool
}

// Question asks who has an address.
type Question struct {
	Link   string
	Target netip.Addr
	To     net.HardwareAddr            // nil means all machines
	Counts func(net.HardwareAddr) bool // whether the reply of a machine is an answer
	// VIP says that Target is this cluster's. Only then does a host without an address on the link ask at all.
	VIP bool
	// Offer is a message to the VIP's holder; nil if there is none.
	Offer *Offer
}
