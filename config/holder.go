package config

import "time"

// holder reads the keys that only a host that can hold addresses has. If there are groups, the
// outermost level may be without addresses. Then it says what the groups have in common.
func (r *reader) holder(m mapping, c *Config) {
	c.PreemptDelay = 30 * time.Second
	readPolicy(r, m, c)
	if m.get("vip").node != nil || m.get("groups").node == nil {
		readService(r, m, c)
		return
	}
	for _, name := range []string{"checks", "hooks", "probe", "drill", "drain_time", "relay"} {
		if v := m.get(name); v.node != nil {
			v.at = v.key // the content of a section does not matter
			r.refuse(v, "move it into the group that it is for, or add vip here", "has no effect without vip at the outermost level")
		}
	}
}

// readPolicy reads when addresses move. What c has already is the default.
func readPolicy(r *reader, m mapping, c *Config) {
	c.VIP.Quiet = r.boolean(m.get("quiet"), c.VIP.Quiet)
	r.preempt(m.get("preempt"), m.get("preempt_delay"), c)
	if v := m.get("all_unhealthy"); v.node != nil {
		c.ReleaseUnwell = r.choice(v, "hold", "release") == "release"
	}
	c.Grace = r.duration(m.get("grace"), c.Grace, span{0, time.Minute})
}

// readService reads the addresses and what belongs to the service behind them.
func readService(r *reader, m mapping, c *Config) {
	r.relay(m.get("relay"), c)
	r.vip(r.mapping(m.get("vip")), c)
	r.checks(m.get("checks"), c)
	r.hooks(m.get("hooks"), c)
	r.probe(m.get("probe"), c)
	readDrill(r, m.get("drill"), c)
	drain := m.get("drain_time")
	c.DrainTime = r.duration(drain, 0, span{0, 10 * time.Minute})
	switch {
	case m.get("probe").node == nil:
		r.without(drain, "probe.listen")
	case c.DrainTime > 0 && c.VIP.Relay != nil && !c.Probe.OnlyHolder:
		r.refuse(drain, "take drain_time out, or add only_holder: true to probe",
			"has no effect with relay, since load balancers go on sending to all hosts")
	}
}

func (r *reader) preempt(v, delay value, c *Config) {
	c.Preempt = r.boolean(v, c.Preempt)
	c.PreemptDelay = r.duration(delay, c.PreemptDelay, span{0, time.Hour})
	if off := !c.Preempt && (v.node == nil || v.node.Tag == "!!bool"); off {
		r.without(delay, "preempt: true")
	}
}

// witness refuses the keys that holder reads.
func (r *reader) witness(m, node mapping) {
	unused := []value{node.get("priority")}
	for _, name := range []string{"vip", "checks", "hooks", "probe", "drill", "preempt", "preempt_delay", "all_unhealthy", "grace", "drain_time", "relay", "quiet", "groups"} {
		unused = append(unused, m.get(name))
	}
	for _, v := range unused {
		if v.node != nil {
			v.at = v.key // the content of a section does not matter
			r.refuse(v, "a witness votes and never holds the address: take it out", "has no effect in the file of a witness")
		}
	}
}
