package config

import "go.yaml.in/yaml/v4"

// noAddress is the value of vip.addresses in a group that only elects a holder.
const noAddress = "none"

func isNoAddress(addresses value) bool {
	return addresses.node != nil && addresses.node.Kind == yaml.ScalarNode && addresses.node.Value == noAddress
}

// HasVIP reports whether the file has a vip section for this group, with addresses or explicitly without.
func (c *Config) HasVIP() bool { return len(c.VIP.Addresses) > 0 || c.NoAddress }

// refuseWithoutAddress rejects any of the given keys that the mapping has.
func (r *reader) refuseWithoutAddress(m mapping, names ...string) {
	for _, name := range names {
		if v := m.get(name); v.node != nil {
			v.at = v.key // point at the key, not the section's content
			r.refuse(v, "remove "+name+", or list addresses", "has no effect with addresses: none")
		}
	}
}
