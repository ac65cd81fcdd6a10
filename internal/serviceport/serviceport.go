// Package serviceport decides which TCP ports are those of a group's service. The test of the ports, a pair's ping, the
// drills and doctor all use its list. All functions are pure.
package serviceport

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/netstate"
)

// Port is a VIP and a port at which something listens.
type Port struct {
	At netip.AddrPort
	// IsGuess says that nothing ties the socket to the service. It may belong to any other program on the host.
	IsGuess bool
}

// Host is what a host knows about one of its groups.
type Host struct {
	File     *config.Config // of all groups
	Group    *config.Config
	Sockets  []netstate.Listener
	OfUnits  []uint16 // the ports on which the group's units are known to listen
	OfOthers []uint16 // the same for the other groups
}

// maxPorts keeps a host's report short, and each port tested within minutes.
const maxPorts = 8

// tie says what makes a socket the service's. The stronger ties have the lower values.
type tie int

const (
	byFile    tie = iota // liveness or a check names its port
	byAddress            // it is bound to the VIP alone
	byWeb                // it has the port 80 or 443, which is taken for the service unless the group has items
	byUnit               // a unit of the group has it
	byOwner              // its control group has another socket of the service, at any address
	untied               // it listens on all addresses, and that is all
	foreign              // it belongs to something else
)

// List returns the service's ports, the most certain one first. If drill.probe is set, that is the only one.
func (h Host) List() []Port {
	if probe := hostreport.Target(h.Group.DrillProbe); probe.IsValid() {
		return []Port{{At: probe}}
	}
	ties := h.tiesOfSockets()
	best := make(map[uint16]tie)
	ports := make(map[uint16]Port)
	for _, a := range h.Group.VIP.Addresses {
		ip := a.Prefix.Addr()
		for l, t := range ties {
			port := l.At.Port()
			known, isListed := best[port]
			if t != foreign && l.Accepts(ip) && !ip.IsLinkLocalUnicast() && (!isListed || t < known) {
				best[port] = t
				ports[port] = Port{At: netip.AddrPortFrom(ip, port), IsGuess: t == untied}
			}
		}
	}
	named := Named(h.Group)
	list := slices.SortedFunc(maps.Values(ports), func(a, b Port) int {
		p := a.At.Port()
		q := b.At.Port()
		return cmp.Or(cmp.Compare(best[p], best[q]), slices.Index(named, p)-slices.Index(named, q), cmp.Compare(p, q))
	})
	return list[:min(len(list), maxPorts)]
}

// tiesOfSockets judges each TCP socket, also those that accept no clients at a VIP.
func (h Host) tiesOfSockets() map[netstate.Listener]tie {
	named := Named(h.Group)
	ties := make(map[netstate.Listener]tie)
	owners := make(map[uint64]bool)
	for _, l := range h.Sockets {
		if !l.UDP {
			ties[l] = h.tieOf(l, named)
			owners[l.Group] = owners[l.Group] || ties[l] < untied
		}
	}
	for l, t := range ties {
		if t == untied && l.Group != 0 && owners[l.Group] {
			ties[l] = byOwner
		}
	}
	return ties
}

func (h Host) tieOf(l netstate.Listener, named []uint16) tie {
	port := l.At.Port()
	isOfUnit := slices.Contains(h.OfUnits, port) && port < netstate.FirstEphemeralPort
	isOfOther := slices.Contains(h.OfOthers, port) || isOfHost(port) || port >= netstate.FirstEphemeralPort
	switch {
	case h.isOfVipd(port):
		return foreign
	case slices.Contains(named, port):
		return byFile
	case h.isBoundToVIP(l):
		return byAddress
	case isOfUnit:
		return byUnit
	case isOfOther, len(h.OfUnits) > 0: // a group whose units listen needs no guess
		return foreign
	case netstate.IsWebPort(port) && len(h.Group.Services) == 0:
		return byWeb
	}
	return untied
}

func (h Host) isBoundToVIP(l netstate.Listener) bool {
	for _, a := range h.Group.VIP.Addresses {
		if a.Prefix.Addr() == l.At.Addr().Unmap() {
			return true
		}
	}
	return false
}

func (h Host) isOfVipd(port uint16) bool {
	isProbed := slices.ContainsFunc(h.File.All(), func(g *config.Config) bool { return g.Probe.Listen.Port() == port })
	return isProbed || port == h.File.Node.Address.Port() || port == h.File.Admin.Listen.Port()
}

// isOfHost reports whether a port is that of a usual agent of the host, which listens on all addresses and which
// firewalls often close: SSH, rpcbind, LLMNR, NRPE, the node exporter and Zabbix.
func isOfHost(port uint16) bool {
	return slices.Contains([]uint16{22, 111, 5355, 5666, 9100, 10050}, port)
}

// Named returns the ports that a group's file names: that of drill.probe, those of liveness, and those of its TCP and
// HTTP checks. Any of them may be one that no client uses.
func Named(group *config.Config) []uint16 {
	ports := []uint16{hostreport.Target(group.DrillProbe).Port()}
	for _, item := range group.Services {
		ports = append(ports, item.Liveness.Port())
	}
	for _, check := range group.Checks {
		switch p := check.Probe.(type) {
		case health.TCP:
			ports = append(ports, p.Address.Port())
		case health.HTTP:
			ports = append(ports, hostreport.PortOf(p.URL))
		}
	}
	return slices.DeleteFunc(ports, func(port uint16) bool { return port == 0 })
}

// Certain returns the numbers of those ports that are no guess.
func Certain(list []Port) (ports []uint16) {
	for _, p := range list {
		if !p.IsGuess {
			ports = append(ports, p.At.Port())
		}
	}
	return ports
}
