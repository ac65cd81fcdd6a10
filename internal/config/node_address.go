package config

import "net/netip"

// SetNodeAddress replaces node.address in c and its groups, with the settings that follow from it.
func (c *Config) SetNodeAddress(address netip.AddrPort) {
	for _, part := range c.All() {
		part.Node.Address = address
		if relay := part.VIP.Relay; relay != nil {
			relay.Own = address.Addr()
			relay.Port = address.Port()
		}
	}
}
