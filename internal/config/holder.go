package config

import (
	"strings"

	"github.com/vipd/vipd/vip"
)

// holder reads the keys that only apply to a host that can hold VIPs. If there
// are groups, the top level may have no VIPs and only supply their defaults.
func (r *reader) holder(m mapping, c *Config) {
	readPolicy(r, m, c)
	if m.get("vip").node != nil || m.get("groups").node == nil {
		readService(r, m, c)
		return
	}
	for _, k := range keysIn(perGroup) {
		if v := m.get(k.path); v.node != nil {
			v.at = v.key // point at the key, not the section's content
			r.refuse(v, "move it into the group that it is for, or add vip here", "has no effect without vip at the top level")
		}
	}
}

// readPolicy reads the failover policy.
func readPolicy(r *reader, m mapping, c *Config) {
	r.topLevel(m, c, inherited)
	if v := m.get("preempt"); !c.Preempt && (v.node == nil || isBoolean(v.node)) {
		r.requires(m.get("preempt_delay"), "preempt: true")
	}
}

// readService reads the VIPs and the settings of the service behind them.
func readService(r *reader, m mapping, c *Config) {
	r.places.protection = protection{unfenced: make(map[string]bool), found: new(hostFindings)}
	r.places.vip = m.get("vip")
	r.places.vipAfter = m.get("vip_after")
	r.places.vip.at = r.places.vip.key
	r.relay(m.get("relay"), c)
	r.topLevel(m, c, perGroup)
	r.vip(r.mapping(m.get("vip")), c)
	if c.NoAddress {
		r.refuseWithoutAddress(m, "relay", "drill")
	}
	r.checks(m.get("checks"), c)
	r.services(m.get("services"), c)
	r.fencing(m.get("fencing"), c)
	r.hooks(m.get("hooks"), c)
	r.vipAfter(m, c)
	r.cloud(m.get("cloud"), c)
	r.probe(m.get("probe"), c)
	readDrill(r, m.get("drill"), c)
	r.refuseSandboxedResources(c)
	c.places = r.places // the hazards need them
	r.refuseHazards(c)
	drain := m.get("drain_time")
	switch {
	case m.get("probe").node == nil:
		r.requires(drain, "probe.listen")
	case c.DrainTime > 0 && c.VIP.Relay != nil && !c.Probe.OnlyHolder:
		r.refuse(drain, "remove drain_time, or add only_holder: true to probe",
			"has no effect with relay, since load balancers go on sending to all hosts")
	}
}

// witness rejects the keys that [reader.holder] reads.
func (r *reader) witness(m, node mapping) {
	unused := []value{node.get("priority")}
	for _, k := range keysIn(holderOnly, perGroup, inherited) {
		unused = append(unused, m.get(k.path))
	}
	for _, v := range unused {
		if v.node != nil {
			v.at = v.key // point at the key, not the section's content
			r.refuse(v, "a witness votes and never holds the VIP: remove it", "has no effect in the file of a witness")
		}
	}
}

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
