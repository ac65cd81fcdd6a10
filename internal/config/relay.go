package config

import (
	"strings"

	"github.com/vipd/vipd/vip"
)

// relay reads whether this host forwards packets for the VIPs to the holder.
func (r *reader) relay(v value, c *Config) {
	if v.node != nil && isBoolean(v.node) { // True and TRUE, as for other keys
		v.node.Value = strings.ToLower(v.node.Value)
	}
	mode := r.choice(v, "false", "true", "direct")
	own := c.Node.Address
	if mode == "false" {
		return
	}
	if own.IsValid() && !own.Addr().Is4() {
		r.refuse(v, "remove relay, or give this host an IPv4 address in node.address",
			"the hosts relay over IPv4, and node.address is %s", own.Addr())
	}
	c.VIP.Relay = &vip.RelayConfig{Own: own.Addr(), Port: own.Port(), Direct: mode == "direct"}
}
