package keepalived

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/vipd/vipd/internal/config"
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
	s.umask()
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
		if s.detect > in.timeout() {
			in.changed("it fails over after %s instead of %s, because a cluster has one detect; lower that if the network allows it",
				config.FormatDuration(s.detect), config.FormatDuration(in.timeout())).review()
		}
	}
	return nil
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
	if s.winsTie {
		s.set("preempt", false, decides.last("state"))
		for _, in := range s.instances {
			for _, line := range in.all("preempt", "nopreempt", "preempt_delay") {
				line.unused("preempt: false, since no host has a lower priority")
			}
		}
		return
	}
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
