package doctor

import (
	"net"
	"net/netip"
	"slices"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hostfacts"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/serviceport"
	"github.com/vipd/vipd/vip"
)

// need is something that other hosts must reach on this one.
type need struct {
	protocol string
	port     uint16     // 0 if it is not known
	at       netip.Addr // where the members can test it; zero if nowhere
	from     caller
	listens  bool // so a refusal comes from a firewall
	inUse    bool // packets are known to arrive
	holds    bool // the port is that of a service that this host serves now
	why      string
	advice   string // added to the remedy
}

// caller says who must get through.
type caller int

const (
	members  caller = iota // every one of them
	clients                // usually any host
	selected               // often only certain hosts, which are no members
)

// needed lists what other hosts connect to.
func (h *Host) needed() []need {
	own := h.cfg.Node.Address
	runs := h.statusErr == nil
	listener := func(at netip.AddrPort, why string) need {
		n := need{protocol: "tcp", port: at.Port(), from: selected, listens: runs, why: why}
		if at.Addr().IsUnspecified() || at.Addr() == own.Addr() {
			n.at = own.Addr()
		}
		return n
	}
	needs := []need{listener(own, "the other hosts of the cluster cannot connect to this one: it neither votes nor takes over")}
	needs[0].from = members
	relay := need{
		protocol: "udp",
		from:     selected,
		why:      "what clients send to other hosts does not get here when this host holds, and this host never learns who holds",
	}
	for _, group := range h.cfg.All() {
		s := h.statusOf(group)
		if group.Probe.Listen.IsValid() {
			n := listener(group.Probe.Listen, "load balancers cannot probe this host, and send nothing to it when it holds")
			others := remoteProbers(s)
			n.inUse = len(others) > 0 && s.Time.Sub(others[0].Last) < probeQuiet
			needs = append(needs, n)
		}
		if group.VIP.Relay != nil { // a successor is ready only if its relay packets get to the holder and back
			relay.port = own.Port()
			hasReadySuccessor := s.Lease.Held && s.Failover != nil && s.Failover.State == control.FailoverReady
			relay.inUse = relay.inUse || s.VIP.RelaysTo != "" || hasReadySuccessor
		}
		if len(group.VIP.Addresses) > 0 {
			needs = append(needs, h.service(group, s.VIP)...)
		}
	}
	if relay.port != 0 {
		needs = append(needs, relay)
	}
	if p := h.cfg.Admin.Listen; p.IsValid() && !p.Addr().IsLoopback() {
		needs = append(needs, listener(p, "monitoring cannot reach this host"))
	}
	return needs
}

// statusOf returns the status of a group, which is empty if the daemon does not run it.
func (h *Host) statusOf(group *config.Config) control.Status {
	for _, s := range append([]control.Status{h.status}, h.status.Groups...) {
		if s.Group == group.Group {
			return s
		}
	}
	return control.Status{}
}

// service returns the main port of a group's service, and its web ports. Firewalls often close the others on purpose. The
// members test a port on the VIP if this host serves it on their network, else on the node IP.
func (h *Host) service(group *config.Config, vips control.VIP) (needs []need) {
	sockets, _ := h.listeners() // without them, the file may still name a port
	own := serviceport.Host{File: h.cfg, Group: group, Sockets: sockets}.List()
	ports := vips.Ports
	if len(ports) == 0 { // no holder has named any
		ports = append(serviceport.Certain(own), serviceport.Named(&config.Config{Services: group.Services})...)
	}
	n := need{protocol: "tcp", at: h.cfg.Node.Address.Addr(), from: clients, holds: vips.Answering}
	n.why = "clients are not served while this host holds"
	if len(ports) == 0 {
		return []need{n}
	}
	if group.DrillProbe == "" {
		n.advice = "; if clients use only another port, set drill.probe to it"
	}
	for i, port := range ports {
		if (i == 0 || netstate.IsWebPort(port)) && slices.Index(ports, port) == i {
			n.port = port
			needs = append(needs, h.atVIP(n, group, sockets))
		}
	}
	return needs
}

// atVIP moves the test of a service's port to a VIP at which this host listens, if there is one.
func (h *Host) atVIP(n need, group *config.Config, sockets []netstate.Listener) need {
	probe := hostreport.Target(group.DrillProbe).Addr()
	for _, a := range group.VIP.Addresses {
		ip := a.Prefix.Addr()
		listens := slices.ContainsFunc(sockets, func(l netstate.Listener) bool { return !l.UDP && l.At.Port() == n.port && l.Accepts(ip) })
		if n.holds && h.onLink(a) && (ip == probe || (listens && !probe.IsValid())) {
			n.at = ip
			n.listens = listens
			break
		}
	}
	return n
}

// onLink reports whether a VIP is in a subnet of this host, where members reach it without a router.
func (h *Host) onLink(a vip.Address) bool {
	link, err := net.InterfaceByName(a.Interface)
	ip := a.Prefix.Addr()
	isItsSubnet := func(p netip.Prefix) bool { return p.Contains(ip) && !h.facts().IsVIP(p.Addr()) }
	return err == nil && !ip.IsLinkLocalUnicast() && slices.ContainsFunc(hostfacts.PrefixesOn(*link), isItsSubnet)
}
