package config

import (
	"fmt"
	"net/netip"
	"net/url"
)

// readDrill reads drill.probe. The VIPs must have been read first.
func readDrill(r *reader, v value, c *Config) {
	if v.node == nil {
		return
	}
	v = r.required(r.mapping(v), "probe")
	text, ok := r.text(v)
	port, isPort := parsePort(text)
	switch {
	case !ok || len(c.VIP.Addresses) == 0:
	case isPort:
		c.DrillProbe = c.vipURL(port)
	default:
		c.DrillProbe = r.url(v)
		u, err := url.Parse(c.DrillProbe)
		if err != nil || c.DrillProbe == "" {
			return
		}
		if ip, _ := netip.ParseAddr(u.Hostname()); !c.isVIP(ip) {
			first := c.VIP.Addresses[0].Prefix.Addr()
			r.refuse(v, "write a VIP in place of the host, for example http://"+bracketed(first)+"/, or a port alone",
				"%s is not a VIP, and a drill must probe one", quote(u.Hostname()))
		}
	}
}

// vipURL returns a tcp:// URL for port on the first VIP.
func (c *Config) vipURL(port uint16) string {
	return fmt.Sprintf("tcp://%s:%d", bracketed(c.VIP.Addresses[0].Prefix.Addr()), port)
}

// bracketed formats ip for use in a URL (RFC 3986 §3.2.2).
func bracketed(ip netip.Addr) string {
	if ip.Is6() {
		return "[" + ip.String() + "]"
	}
	return ip.String()
}
