package keepalived

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/vipd/vipd/config"
)

// section writes the keys of one group on one host: the top level of a file, or an entry of groups.
type section struct {
	mapping
	*group
	*member
	hosts []*host               // all of them
	homes map[netip.Addr]*group // the group of each VIP
	place string                // the file or key that the group becomes
}

// fill sets the keys of the group, except its priority.
func (s section) fill() error {
	carriers, err := s.vip()
	if err != nil {
		return err
	}
	s.preemption()
	s.checks(carriers)
	s.hooks()
	lead := s.instances[0]
	for _, in := range s.instances {
		switch {
		case in.sync != lead.sync:
			in.changed("%s: it moves together with %s, as on a host that has both in a vrrp_sync_group", s.place, lead.value()).review()
		case in.sync == nil && in != lead:
			in.changed("%s, together with %s: they have the same priorities and checks on every host", s.place, lead.value())
		}
		in.taken("%s", s.place)
		for _, line := range append(in.all("advert_int"), in.setting("down_timer_adverts", "vrrp_down_timer_adverts")) {
			line.changed("detect: %s, where keepalived waited %s; the default is 500ms. To change it later, run vipd detect",
				config.FormatDuration(s.detect), config.FormatDuration(in.timeout()))
		}
	}
	return nil
}

// priority sets the priority of the host in m. key is the full key, for the report.
func (s section) priority(m mapping, key string) {
	lead := s.instances[0]
	m.set("priority", s.rank, lead.last("priority"))
	for _, in := range s.instances {
		line := in.last("priority")
		if line.missing() && in.priority != s.rank {
			line = in.statement
		}
		switch {
		case in.priority != lead.priority:
			line.changed("%s: %d: the group has one priority, that of %s", key, s.rank, lead.value())
		case in.priority > s.rank && s.group.mayReach(s.member):
			line.changed("%s: %d, the highest in vipd, which another host can reach too; lower that host's priority or weights", key, s.rank).review()
		case in.priority < s.rank:
			line.changed("%s: %d, so that the host with state MASTER wins among equals; with preempt it also takes the VIP back", key, s.rank)
		case in.priority > s.rank:
			line.changed("%s: %d, because the highest in vipd is %d", key, s.rank, maxPriority)
		}
		in.last("priority").taken("%s", key)
		for _, state := range in.all("state") {
			state.changed("vipd has no initial state: the priorities decide")
		}
	}
}

// nodeOf returns the node section of a host. from may be nil.
func nodeOf(address string, port int, from *statement) mapping {
	n := newMapping()
	n.set("address", withPort(address, port), from)
	return n
}

// withPort omits the default port.
func withPort(address string, port int) string {
	if port == firstPort {
		return address
	}
	return net.JoinHostPort(address, strconv.Itoa(port))
}

// preemption sets preempt and preempt_delay. A sync group preempts only when all its instances do.
func (s section) preemption() {
	decides := slices.MaxFunc(s.instances, func(a, b *instance) int { return int(a.preemptsAfter() - b.preemptsAfter()) })
	if !decides.preempt {
		s.set("preempt", false, decides.last("nopreempt"))
	} else {
		s.set("preempt", true, nil)
		s.set("preempt_delay", decides.delay, nil)
	}
	for _, in := range s.instances {
		for _, line := range in.all("preempt", "nopreempt") {
			if (line.keyword() == "preempt") == decides.preempt {
				line.taken("preempt: %t", decides.preempt)
			}
			line.unused("overridden: preempt is %t", decides.preempt)
		}
		if line := in.last("preempt_delay"); decides.preempt && in.delay == decides.delay {
			line.taken("preempt_delay")
		} else {
			line.unused("the group follows %s", decides.value())
		}
	}
}

// preemptsAfter orders instances by how late they preempt, in milliseconds.
func (in *instance) preemptsAfter() int64 {
	if !in.preempt {
		return (2 * time.Hour).Milliseconds() // longer than any delay
	}
	return in.delay.Milliseconds()
}
