package config

import (
	"fmt"
	"net/netip"
	"net/url"
	"strings"

	"github.com/vipd/vipd/health"
)

// readDrill reads the target that members probe during a drill. By default it
// is derived from the first TCP or HTTP check. The VIPs and the checks must
// have been read first.
func readDrill(r *reader, v value, c *Config) {
	if v.node == nil {
		c.DrillProbe = c.defaultDrillProbe()
		return
	}
	v = r.required(r.mapping(v), "probe")
	r.places.drill = v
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

// ExplicitDrillProbe returns DrillProbe if the file sets drill.probe, and "" if it is derived from a check.
func (c *Config) ExplicitDrillProbe() string {
	if c.places.drill.node == nil {
		return ""
	}
	return c.DrillProbe
}

// defaultDrillProbe returns the port of the first TCP or HTTP check on the first VIP, as
// a URL, or "" if there is none.
func (c *Config) defaultDrillProbe() string {
	for _, check := range c.Checks {
		if len(c.VIP.Addresses) == 0 {
			return ""
		}
		switch p := check.Probe.(type) {
		case health.TCP:
			return c.vipURL(p.Address.Port())
		case health.HTTP:
			u, err := url.Parse(p.URL)
			if err != nil {
				continue
			}
			port, ok := parsePort(u.Port())
			if !ok {
				port = map[string]uint16{"http": 80, "https": 443}[strings.ToLower(u.Scheme)]
			}
			return c.vipURL(port)
		}
	}
	return ""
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
