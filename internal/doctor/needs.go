package doctor

import (
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hostfacts"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip"
)

// need is something that other hosts must reach on this one.
type need struct {
	protocol string
	ports    []uint16   // one of them is enough; empty if they are not known
	at       netip.Addr // where the members can test them; zero if nowhere
	from     caller
	listens  bool // so a refusal comes from a firewall
	inUse    bool // packets are known to arrive
	holds    bool // the ports are those of a service that this host serves now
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
		n := need{protocol: "tcp", ports: []uint16{at.Port()}, from: selected, listens: runs, why: why}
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
			relay.ports = []uint16{own.Port()}
			hasReadySuccessor := s.Lease.Held && s.Failover != nil && s.Failover.State == control.FailoverReady
			relay.inUse = relay.inUse || s.VIP.RelaysTo != "" || hasReadySuccessor
		}
		if len(group.VIP.Addresses) > 0 {
			needs = append(needs, h.service(group, s.VIP.Answering))
		}
	}
	if relay.ports != nil {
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

// service returns the ports of a group's service: that of drill.probe if it is set, else those of a check and of its
// listening sockets. The members test them on the VIP if this host holds it on their network, else on the node IP.
func (h *Host) service(group *config.Config, holds bool) need {
	n := need{protocol: "tcp", at: h.cfg.Node.Address.Addr(), from: clients, why: "clients are not served while this host holds"}
	n.holds = holds
	target := hostreport.Target(group.DrillProbe)
	listening := h.listeningPorts(group)
	if target.IsValid() {
		n.ports = []uint16{target.Port()}
	}
	if group.ExplicitDrillProbe() == "" {
		n.ports = slices.Compact(slices.Sorted(slices.Values(append(n.ports, listening...))))
		n.advice = "; if clients use another port, set drill.probe to it"
	}
	// A port of liveness is the last resort, for a standby, where the units have no sockets.
	for _, item := range group.Services {
		if len(n.ports) == 0 && item.Liveness.IsValid() {
			n.ports = []uint16{item.Liveness.Port()}
		}
	}
	for _, a := range group.VIP.Addresses {
		if ip := a.Prefix.Addr(); holds && h.onLink(a) && (ip == target.Addr() || !target.IsValid()) {
			n.at = ip
			n.listens = !slices.ContainsFunc(n.ports, func(p uint16) bool { return !slices.Contains(listening, p) })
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

// listeningPorts returns the TCP ports on which something listens on a VIP of the group, or one of its units on all
// addresses.
func (h *Host) listeningPorts(group *config.Config) (ports []uint16) {
	open := h.socketsOf(h.unitsOf(group))
	all, _ := h.listeners() // the other sources of the service's ports remain
	for _, l := range all {
		if l.UDP {
			continue
		}
		at := netip.AddrPortFrom(l.At.Addr().Unmap(), l.At.Port())
		unitOnAll := at.Addr().IsUnspecified() && slices.Contains(open, fmt.Sprintf("socket:[%d]", l.Inode))
		onVIP := slices.ContainsFunc(group.VIP.Addresses, func(a vip.Address) bool { return a.Prefix.Addr() == at.Addr() })
		if unitOnAll || (onVIP && at != group.Probe.Listen) {
			ports = append(ports, at.Port())
		}
	}
	return ports
}

// socketsOf returns the targets of the file descriptors that the processes of the units have open.
func (h *Host) socketsOf(units []string) (targets []string) {
	for _, unit := range units {
		for _, pid := range h.processesOf(unit) {
			descriptors, _ := fs.Glob(h.files, "proc/"+pid+"/fd/*") // the pattern is valid
			for _, name := range descriptors {
				if target, err := fs.ReadLink(h.files, name); err == nil {
					targets = append(targets, target)
				}
			}
		}
	}
	return targets
}

// processesOf returns the process IDs in the control group of a unit. An instance of a template has a slice of its own.
func (h *Host) processesOf(unit string) (pids []string) {
	template, _, _ := strings.Cut(unit, "@")
	for _, slice := range []string{"sys/fs/cgroup/system.slice/", "sys/fs/cgroup/systemd/system.slice/"} { // cgroup v2 and v1
		own := slice + "system-" + strings.ReplaceAll(template, "-", `\x2d`) + ".slice/"
		pids = append(pids, strings.Fields(h.read(slice+unit+"/cgroup.procs")+h.read(own+unit+"/cgroup.procs"))...)
	}
	return pids
}
