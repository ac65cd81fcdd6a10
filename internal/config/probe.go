package config

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/vipd/vipd/election/trust"
)

// LongestProbeWait returns how long a switchover may wait to synchronize with
// the load balancer's probes. It is 0 if there is no probe, a drain time is
// set, or the load balancer also sends traffic to standbys.
func (c *Config) LongestProbeWait() time.Duration {
	relays := c.VIP.Relay != nil && !c.Probe.OnlyHolder
	if !c.Probe.Listen.IsValid() || relays || c.DrainTime > 0 {
		return 0
	}
	return 30 * time.Second
}

// probe reads the probe section. The VIPs, node.address and the hooks must have
// been read first.
func (r *reader) probe(v value, c *Config) {
	m := r.mapping(v)
	r.section(m, c)
	wait := m.get("wait_for_hook")
	if c.VIP.Relay == nil {
		r.requires(m.get("only_holder"), "relay: true")
	}
	if c.Probe.WaitForHook && !c.RunsService() {
		r.requires(wait, "services or hooks")
	}
	if c.Probe.WaitForHook && c.VIP.Relay != nil && !c.Probe.OnlyHolder {
		r.refuse(wait, "remove wait_for_hook, or add only_holder: true", "has no effect with relay, since all hosts take connections")
	}
	if v.node == nil {
		return
	}
	r.count(m.get("threshold"), 10) // has no effect; the files of earlier releases may have it
	listen := r.required(m, "listen")
	r.places.listen = listen
	c.Probe.Listen = r.listen(listen, "load balancers probe")
}

// readAdmin reads the admin section.
func readAdmin(r *reader, m mapping) Admin {
	r.places.admin = r.required(m, "listen")
	a := Admin{Listen: r.listen(r.places.admin, "monitoring connects")}
	if v := m.get("tls"); v.node != nil {
		tls := r.mapping(v)
		a.TLS = trust.Files{
			Certificate: r.path(r.required(tls, "certificate"), ""), Key: r.path(r.required(tls, "key"), ""), ClientCA: r.path(tls.get("client_ca"), ""),
		}
	}
	return a
}

// listen reads a listen address as IP:PORT, or as a port on the node IP. It returns the zero AddrPort if
// it is invalid. who describes its clients, for messages.
func (r *reader) listen(v value, who string) netip.AddrPort {
	text, ok := r.text(v)
	if !ok {
		return netip.AddrPort{}
	}
	at, err := netip.ParseAddrPort(text)
	problem, hint := badListen(at.Addr())
	switch port, isPort := portAlone(text); {
	case isPort:
		at = netip.AddrPortFrom(r.ownIP, port)
	case err != nil:
		problem = quote(text) + " is not " + keyAt(v.path).kind
		hint = badListenHint(v.path, text)
	case at.Port() == 0:
		problem = "0 is not a port"
		hint = "write a port from 1 to 65535"
	}
	if problem != "" {
		r.refuse(v, hint, "%s", problem)
		return netip.AddrPort{}
	}
	r.reserveListen(v, at, who)
	return at
}

// badListen returns why the daemon can't listen on an address, "" if it can.
func badListen(ip netip.Addr) (problem, hint string) {
	switch {
	case ip.Is4In6():
		return fmt.Sprintf("%s is an IPv4 address in IPv6 notation", ip), fmt.Sprintf("write %s", ip.Unmap())
	case ip.Zone() != "", ip.IsMulticast(), isBroadcast(ip):
		return fmt.Sprintf("%s cannot be listened on", ip), "write an address of this host, or 0.0.0.0 for all of them"
	}
	return "", ""
}

// badListenHint returns a hint for text that is not a valid IP:PORT.
func badListenHint(path, text string) string {
	example, _ := portAlone(keyAt(path).example)
	if ip, err := netip.ParseAddr(text); err == nil {
		return fmt.Sprintf("add a port, for example %q", netip.AddrPortFrom(ip, example))
	}
	host, _ := cutPort(text)
	if _, err := netip.ParseAddr(host); err != nil && strings.Trim(text, ":0123456789") != "" {
		return badAddressHint(host)
	}
	return "write a port from 1 to 65535, for example " + keyAt(path).assignment()
}

// reserveListen rejects a listen address that is a VIP, or whose port the file
// already uses.
func (r *reader) reserveListen(v value, at netip.AddrPort, who string) {
	if key, taken := r.taken.ports[at.Port()]; taken {
		r.refuse(v, "write another port", "%d is the port of %s", at.Port(), key)
	}
	r.taken.ports[at.Port()] = v.path + ", where " + who
	if _, floats := r.taken.vips[at.Addr()]; floats {
		r.refuse(v, "write only the port, which means this host's own address", "%s is a VIP", at.Addr())
	}
	r.taken.addHostAddress(at.Addr(), v.path)
}
