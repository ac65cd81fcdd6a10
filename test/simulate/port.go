package simulate

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip/lan"
)

// This file has the service's ports on each host, the firewall in front of them, and the clients that connect to them.

// Clients use both ports. The server opens the second only if a test says so.
const (
	servicePort = 80
	securePort  = 443
)

// portRule says who gets an answer at a host's service port.
type portRule int

const (
	portOpen        portRule = iota
	portClosed               // nobody
	portForClients           // the clients, and no other host
	portForVIP               // everybody, but not at the host's own address
	portOverflowing          // nobody, because the server's queue is full
)

// server is what a test has changed about the sockets and firewalls of all hosts.
type server struct {
	listens []uint16          // on all addresses; nil stands for servicePort alone
	closed  map[string]uint16 // one port that a host's firewall closes, whatever its rule, by address
}

func (n *network) server() server {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cabling.server
}

// ruleAt returns the rule for one port.
func (h *host) ruleAt(port uint16) portRule {
	if port != lan.Echo && h.world.network.server().closed[h.address] == port {
		return portClosed
	}
	return h.portRule()
}

// setPortRule changes the firewalls of some hosts.
func (w *world) setPortRule(rule portRule, hosts ...*host) {
	w.network.mu.Lock()
	defer w.network.mu.Unlock()
	if w.network.cabling.ports == nil {
		w.network.cabling.ports = make(map[string]portRule)
	}
	for _, h := range hosts {
		w.network.cabling.ports[h.address] = rule
	}
}

func (h *host) portRule() portRule {
	n := h.world.network
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cabling.ports[h.address]
}

func (n *network) isIdle() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cabling.idle
}

func (e ethernet) Listeners() (all []netstate.Listener) {
	for _, port := range e.host.openPorts() {
		at := netip.AddrPortFrom(netip.IPv4Unspecified(), port)
		all = append(all, netstate.Listener{At: at, Full: e.host.portRule() == portOverflowing})
	}
	return all
}

func (h *host) openPorts() []uint16 {
	if ports := h.world.network.server().listens; ports != nil {
		return ports
	}
	return []uint16{servicePort}
}

func (e ethernet) AddressBeside(string, netip.Addr) netip.Addr {
	if e.host.offSegment.Load() {
		return netip.Addr{}
	}
	return e.host.settings.Node.Address.Addr()
}

func (e ethernet) Knock(k lan.Knock) lan.Reply {
	e.process.pass()
	defer e.process.pass()
	owners := e.owners(k.To.Addr())
	w := e.host.machine().world
	w.mu.Lock()
	others := e.host.otherMachines()
	w.mu.Unlock()
	for _, h := range others {
		atVIP := slices.ContainsFunc(owners, func(mac net.HardwareAddr) bool { return slices.Equal(mac, h.mac()) })
		isAddressed := atVIP || h.settings.Node.Address.Addr() == k.To.Addr()
		if isAddressed && !h.isApartFrom(e.host) && h.admits(k.To.Port(), atVIP) {
			if k.To.Port() != lan.Echo && !slices.Contains(h.openPorts(), k.To.Port()) {
				return lan.Refused
			}
			return lan.Accepted
		}
	}
	time.Sleep(lan.KnockTimeout)
	return lan.Silence
}

// admits reports whether another host's knock gets an answer.
func (h *host) admits(port uint16, atVIP bool) bool {
	if port == lan.Echo {
		return h.world.network.passesPings()
	}
	rule := h.ruleAt(port)
	return !h.dropsIP() && (rule == portOpen || (rule == portForVIP && atVIP))
}

// WatchClients has clients that connect all the time, unless the network is idle.
func (e ethernet) WatchClients(ctx context.Context, v lan.Visit) lan.Reception {
	h := e.host
	port := cmp.Or(v.At.Port(), servicePort)
	rule := h.ruleAt(port)
	isAbsent := h.world.network.isIdle() || h.isUnplugged() || (port != servicePort && port != securePort)
	isOpen := rule != portClosed && rule != portOverflowing && slices.Contains(h.openPorts(), port)
	if !isAbsent && !h.dropsIP() && isOpen {
		return lan.Served
	}
	if !wait.Sleep(ctx, v.Timeout) || isAbsent {
		return lan.NoClient
	}
	return lan.Ignored
}
