package keepalived

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ownerPriority marks the owner of an address in VRRP. keepalived applies no weights to it.
const ownerPriority = 255

// instance is a vrrp_instance of one host, with the values that keepalived derives from its statements.
type instance struct {
	*statement
	id       string     // the same on all hosts
	sync     *statement // its vrrp_sync_group, or nil
	priority int        // 1 to 255
	master   bool       // the initial state is MASTER
	preempt  bool
	delay    time.Duration // before it preempts
	globals  *statement    // of its host
	trackers []tracker     // its own and those of its sync group
}

// instancesOf reads the instances of a host.
func instancesOf(h *host, instances, syncs []*statement) []*instance {
	syncOf := make(map[string]*statement)
	for _, sync := range syncs {
		sync.unused("none of its instances exists")
		members := sync.first("group")
		members.taken("one group in vipd")
		for _, line := range members.block {
			line.taken("moves with the group")
			for _, name := range line.Words {
				switch {
				case h.defined["vrrp_instance "+name] == nil:
					line.changed("there is no vrrp_instance %s", name)
				case syncOf[name] == nil:
					syncOf[name] = sync
					sync.taken("its instances move together")
				case syncOf[name] != sync:
					line.changed("keepalived ignores %s here, because it is in %s", name, syncOf[name].value())
				}
			}
		}
	}
	var all []*instance
	owned := make(map[*statement]bool) // the sync groups with a priority of 255
	strict := h.globals.last("vrrp_strict").enabled()
	for _, s := range instances {
		in := &instance{statement: s, sync: syncOf[s.value()], globals: h.globals}
		in.readPriority(strict)
		owned[in.sync] = owned[in.sync] || in.priority == ownerPriority
		all = append(all, in)
	}
	shared := make(map[*statement][]tracker)
	for _, sync := range syncs {
		if hasOwner, used := owned[sync]; used {
			shared[sync] = syncTrackers(h, sync, hasOwner)
		}
	}
	for _, in := range all {
		in.trackers = in.ownTrackers(h)
		if in.sync != nil && shared[in.sync] != nil {
			in.trackers = append(in.trackers, shared[in.sync]...)
			delete(shared, in.sync) // once is enough: the instances become one group
		}
	}
	return all
}

// readPriority derives the priority, the initial state and the preemption, which depend on each other.
func (in *instance) readPriority(strict bool) {
	states := in.all("state")
	given := in.last("priority")
	in.master = slices.ContainsFunc(states, func(s *statement) bool { return s.value() == "MASTER" })
	n, err := strconv.Atoi(given.value())
	switch {
	case given.missing() && in.master:
		n = ownerPriority
	case err != nil || n < 1 || n > ownerPriority:
		n = 100
		given.changed("100, as in keepalived: %q is not a number from 1 to 255", given.value()).review()
	}
	in.priority = n
	if mode := in.last("strict_mode"); !mode.missing() {
		strict = mode.enabled()
	}
	if strict && n != ownerPriority && len(in.all("accept")) == 0 {
		in.setting("strict_mode", "vrrp_strict").dropped("in strict mode keepalived drops packets for the VIP, and vipd accepts them: " +
			"block them in the firewall if the host must only forward").review()
	}
	if strict || len(states) == 0 {
		in.master = n == ownerPriority
	}

	switches := in.all("preempt", "nopreempt")
	delay := in.last("preempt_delay")
	in.preempt = len(switches) == 0 || switches[len(switches)-1].keyword() == "preempt"
	if !in.preempt && (in.master || n == ownerPriority) {
		in.preempt = true
		switches[len(switches)-1].dropped("keepalived ignores it with state MASTER or priority 255, where only the priorities prevent a failback")
	}
	switch {
	case !in.preempt:
		delay.dropped("it has no effect with nopreempt")
	case in.master || strict:
		delay.dropped("keepalived ignores it with state MASTER or in strict mode; set preempt_delay if you want it")
	default:
		in.delay = delay.seconds(0, 0)
	}
}

// setting returns the instance's own statement, or else the one in global_defs that is its default.
func (in *instance) setting(own, global string) *statement {
	if s := in.last(own); !s.missing() {
		return s
	}
	return in.globals.last(global)
}

// name returns the name of the sync group, or else of the instance.
func (in *instance) name() string { return cmp.Or(in.sync, in.statement).value() }

// source returns the statement with the source address of the advertisements.
func (in *instance) source() *statement {
	if s := in.last("unicast_src_ip"); !s.missing() {
		return s
	}
	return in.last("mcast_src_ip")
}

// sourceIP returns that address.
func (in *instance) sourceIP() string { return withoutLength(in.source().value()) }

// withoutLength removes a prefix length from the address of a host, where keepalived ignores it.
func withoutLength(address string) string {
	ip, _, _ := strings.Cut(address, "/")
	return ip
}

// link returns the interface for a dev in the instance. vipd creates no virtual interfaces, so their
// names stand for the instance's interface, which is also the default.
func (in *instance) link(dev string) string {
	for _, s := range in.all("use_vmac", "use_ipvlan") {
		if dev == s.value() || dev == "vrrp."+in.last("virtual_router_id").value() {
			dev = ""
		}
	}
	return cmp.Or(dev, in.last("interface").value(), in.globals.last("default_interface").value(), "eth0")
}

// timeout returns how long a backup waits for advertisements.
func (in *instance) timeout() time.Duration {
	missed := in.setting("down_timer_adverts", "vrrp_down_timer_adverts").number(1, 100, 3)
	return time.Duration(missed) * in.last("advert_int").seconds(time.Millisecond, time.Second)
}

// behaviour describes everything that decides where the instance is held. Instances with the same
// behaviour on every host always move together.
func (in *instance) behaviour() string {
	if in == nil {
		return ""
	}
	var tracked []string
	for _, t := range in.trackers {
		tracked = append(tracked, fmt.Sprint(t.id(), t.weight, t.reverse))
	}
	slices.Sort(tracked)
	return fmt.Sprintf("%t %d %t %v %q %q", in.master, in.priority, in.preempt, in.delay, tracked, slices.Sorted(slices.Values(in.trackedLinks())))
}

// identify gives the same instance the same id on all hosts. Hosts agree on the virtual_router_id, but
// not always on the name or the order. Instances on different networks may share a router id; their
// lowest address tells them apart.
func identify(hosts []*host) {
	ambiguous := make(map[string]bool)
	for _, h := range hosts {
		seen := make(map[string]bool)
		for _, in := range h.instances {
			in.id = in.last("virtual_router_id").value()
			ambiguous[in.id] = ambiguous[in.id] || seen[in.id]
			seen[in.id] = true
		}
	}
	for _, h := range hosts {
		seen := make(map[string]int)
		for _, in := range h.instances {
			if ambiguous[in.id] {
				in.id += " " + in.lowestAddress()
			}
			seen[in.id]++
			in.id += fmt.Sprintf(" %d", seen[in.id])
		}
	}
}

func (in *instance) lowestAddress() string {
	lowest := ""
	for _, s := range in.items("virtual_ipaddress") {
		if ip, _, _ := strings.Cut(s.keyword(), "/"); lowest == "" || ip < lowest {
			lowest = ip
		}
	}
	return lowest
}
