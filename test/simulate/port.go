package simulate

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip/lan"
)

// This file has the service's port on each host, the firewall in front of it, and the clients that connect to it. A
// daemon knows the port only if its file names it.

const servicePort = 80

// portRule says who gets an answer at a host's service port.
type portRule int

const (
	portOpen        portRule = iota
	portClosed               // nobody
	portForClients           // the clients, and no other host
	portForVIP               // everybody, but not at the host's own address
	portOverflowing          // nobody, because the server's queue is full
)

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

func (e ethernet) Listeners() []netstate.Listener {
	at := netip.AddrPortFrom(netip.IPv4Unspecified(), servicePort)
	return []netstate.Listener{{At: at, Full: e.host.portRule() == portOverflowing}}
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
	for _, h := range e.host.otherMachines() {
		atVIP := slices.ContainsFunc(owners, func(mac net.HardwareAddr) bool { return slices.Equal(mac, h.mac()) })
		isAddressed := atVIP || h.settings.Node.Address.Addr() == k.To.Addr()
		if isAddressed && !h.isApartFrom(e.host) && h.admits(k.To.Port(), atVIP) {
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
	rule := h.portRule()
	return !h.dropsIP() && (rule == portOpen || (rule == portForVIP && atVIP))
}

// WatchClients has clients that connect all the time, unless the network is idle.
func (e ethernet) WatchClients(ctx context.Context, v lan.Visit) lan.Reception {
	h := e.host
	rule := h.portRule()
	isAbsent := h.world.network.isIdle() || h.isUnplugged()
	if !isAbsent && !h.dropsIP() && rule != portClosed && rule != portOverflowing {
		return lan.Served
	}
	if !wait.Sleep(ctx, v.Timeout) || isAbsent {
		return lan.NoClient
	}
	return lan.Ignored
}
