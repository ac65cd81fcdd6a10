//go:build integration

package oracle

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// scenario is a configuration for all hosts and what happens to them. It has no expectations: keepalived
// provides those.
type scenario struct {
	hosts       int // 2, with a witness for vipd, or 3
	checks      []check
	instances   []instance
	sync        *owner   // a vrrp_sync_group with the first two instances
	style       int      // how the files are laid out; see files
	failing     []result // at the start
	steps       []result // each toggles the result of one check on one host
	stop        int      // the host that is shut down at the end
	legacy      legacy
	globals     []string // further lines of global_defs
	crash       bool     // the master of the first instance crashes after the steps, and returns
	cable       bool     // that master loses its carrier after the steps, and gets it back
	pair        bool     // vipd gets no witness for two hosts
	hang        string   // a check that then changes on that master while its notify scripts hang; "" if none
	notifyFails bool     // the notify scripts exit with 1
}

// result names the result of one check on one host.
type result struct {
	host  int
	check string
}

type check struct {
	name, arguments string
	weight          string // the rest of the line; "" for none
	file            bool   // a track_file, which holds 1 in place of a failure
	late            bool   // defined below the instances
}

// owner is what instances and sync groups have in common.
type owner struct {
	name     string
	lines    []string
	tracked  []string // lines of track_script
	notifies []string // keywords
	argument string
}

type instance struct {
	owner
	id         int
	priorities []int // of each host
	master     int   // the host with state MASTER, or -1
	preempt    bool
	routed     bool   // it has a route and a rule
	gateway    string // a further line of virtual_ipaddress, in a subnet in which the hosts have no address; may be empty
}

func (in instance) vip() string { return fmt.Sprintf("10.11.12.%d", 200+in.id) }

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// arguments are those that a shell would change, and the forms of keepalived's quoting.
var arguments = []string{
	"", "plain", "-pab$cd", "http://127.0.0.1/s;csv?a=1&b=2", "$(id) `id`", "'two words' ''", "a && b | c >/dev/null",
	`\x41 x\\ y`, "* ~ #1 !2", "${WORD} $WORD end", "主机",
}

// generate draws a scenario. keepalived resolves equal priorities of two backups by a race, so theirs
// always differ: weights are multiples of 10, and each host has its own last digit. The race is close
// for near priorities too, which decides for good with nopreempt; there the priorities are far apart.
func generate(seed uint64) scenario {
	r := rand.New(rand.NewPCG(seed, 0))
	s := scenario{hosts: pick(r, 2, 3, 3), style: r.IntN(3)}
	for i := range 1 + r.IntN(3) {
		s.checks = append(s.checks, check{
			name: fmt.Sprint("c", i), arguments: pick(r, arguments...), late: i > 0 && r.IntN(8) == 0,
			weight: pick(r, "", "", "", "0", "10", "20", "-10", "-20", "20 reverse", "-10 reverse", "0 reverse"),
		})
	}
	for i := range 1 + r.IntN(3) {
		s.instances = append(s.instances, s.newInstance(r, i))
	}
	if len(s.instances) > 1 && r.IntN(3) == 0 {
		group := s.newOwner(r, "G")
		first, second := &s.instances[0], &s.instances[1]
		second.priorities, second.master, second.preempt = first.priorities, first.master, first.preempt
		// A script in both a group and its instance leaves keepalived 2.2.7 in its initial state for good.
		group.tracked = group.tracked[:r.IntN(len(group.tracked)+1)]
		inGroup := func(line string) bool {
			return slices.ContainsFunc(group.tracked, func(other string) bool { return other[:2] == line[:2] })
		}
		first.tracked = slices.DeleteFunc(slices.Clone(first.tracked), inGroup)
		second.tracked = slices.DeleteFunc(slices.Clone(second.tracked), inGroup)
		if s.sync = &group; r.IntN(3) == 0 {
			// Different weights would make the members of the group disagree on the best host.
			group.lines, second.tracked = []string{"sync_group_tracking_weight"}, first.tracked
		}
	}
	draw := func() result { return result{r.IntN(s.hosts), pick(r, s.checks...).name} }
	switch r.IntN(4) {
	case 0: // "am I the primary?"
		for host := range s.hosts {
			s.failing = append(s.failing, result{host, "c0"})
		}
		s.steps = []result{{r.IntN(s.hosts), "c0"}}
	case 1:
		s.failing = []result{draw()}
	}
	for len(s.steps) < 3 {
		step := draw()
		if r.IntN(2) == 0 { // where it is most likely to matter
			step.host = slices.Index(s.instances[0].priorities, slices.Max(s.instances[0].priorities))
		}
		s.steps = append(s.steps, step)
	}
	s.stop = r.IntN(s.hosts)
	if again := pick(r, s.steps...); r.IntN(2) == 0 { // one fault comes and goes
		s.steps = append(s.steps, again, again, again)
	}
	s.addForms(r)
	s.addFailures(r)
	s.addSurroundings(r)
	return s
}

// addSurroundings adds what scripts and other programs notice besides the VIP's host.
func (s *scenario) addSurroundings(r *rand.Rand) {
	if r.IntN(2) == 0 {
		s.globals = append(s.globals, pick(r, "umask 022", "umask 63", "umask 0x17", "umask IWGRP | IROTH|IWOTH"))
	}
	for i := range s.instances {
		if r.IntN(2) == 0 {
			s.instances[i].gateway = fmt.Sprintf("10.30.%d.%d%s", r.IntN(2), i+1, pick(r, "/24", "/24", "/24 label eth0:gw", "/25", ""))
		}
	}
	if s.crash && r.IntN(2) == 0 { // in its place, so that the scenario takes no longer
		s.crash = false
		s.cable = true
	}
}

// pulledCable returns a scenario with nothing but notify scripts and a master that loses its carrier.
func pulledCable(hosts int, pair bool) scenario {
	scripts := owner{name: "VI_0", notifies: []string{"notify_master", "notify_backup", "notify_fault"}}
	in := instance{owner: scripts, priorities: []int{197, 114, 31}[:hosts], master: -1}
	return scenario{hosts: hosts, pair: pair, instances: []instance{in}, cable: true}
}

// addForms adds scripts that depend on keepalived, and keywords that are converted into something else.
func (s *scenario) addForms(r *rand.Rand) {
	s.notifyFails = r.IntN(2) == 0
	for _, line := range []string{"vrrp_down_timer_adverts 4", "vrrp_garp_interval 0.05", "router_id a //主机（一），勿改"} {
		if r.IntN(3) == 0 {
			s.globals = append(s.globals, line)
		}
	}
	if c := &s.checks[r.IntN(len(s.checks))]; s.sync == nil && r.IntN(3) == 0 {
		c.file, c.weight = true, cmp.Or(c.weight, "0")
	}
	if r.IntN(3) == 0 {
		s.legacy = legacy{stop: pick(r, stops...), sourced: r.IntN(2) == 0}
		if s.sync == nil && !slices.Contains(s.instances[0].priorities, 255) {
			s.legacy.weight = pick(r, 0, -10)
		}
		s.legacy.exits = s.legacy.weight == 0 && len(s.instances) == 1 && r.IntN(2) == 0
	}
}

// addFailures adds what shows a failback or a wait that the import has added.
func (s *scenario) addFailures(r *rand.Rand) {
	if r.IntN(3) == 0 {
		s.hang = pick(r, s.checks...).name
	}
	if s.sync != nil { // its instances must stay alike, and its first state is a passing one
		return
	}
	s.crash = r.IntN(2) == 0
	in := &s.instances[0]
	if slices.Contains(in.priorities, 255) {
		return
	}
	in.priorities = slices.Clone(in.priorities) // the next instance may share them
	top := slices.Index(in.priorities, slices.Max(in.priorities))
	bottom := slices.Index(in.priorities, slices.Min(in.priorities))
	switch r.IntN(3) {
	case 0: // The best two are equal. A third host that could stay the master would leave them to race.
		if s.hosts == 2 {
			in.priorities[bottom] = in.priorities[top]
		} else if in.preempt && !s.priorityVaries(in.name) && s.legacy.weight == 0 {
			in.priorities[3-top-bottom] = in.priorities[top]
		}
		in.master = top
		s.crash = true
	case 1: // state MASTER against the priorities, and perhaps against nopreempt
		in.master = bottom
	}
}

// repeatedFailures returns a scenario in which the service of the preferred host fails again and again, and only
// the weight of its check moves the VIP. The standby has always just lost the VIP when it is needed.
func repeatedFailures(weight string) scenario {
	fault := result{1, "c0"} // vm1 forms the cluster, and so holds first
	in := instance{name: "VI_0", tracked: []string{"c0"}, notifies: []string{"notify"}, priorities: []int{111, 114}, master: -1, preempt: true}
	return scenario{
		hosts: 2, checks: []check{{name: "c0", weight: weight}}, instances: []instance{in},
		failing: []result{fault}, steps: []result{fault, fault, fault, fault}, stop: 0,
	}
}

func (s scenario) newOwner(r *rand.Rand, name string) owner {
	o := owner{name: name, argument: pick(r, arguments...)}
	for _, c := range s.checks {
		if r.IntN(3) > 0 {
			o.tracked = append(o.tracked, c.name+pick(r, "", "", "", "", " weight 0", " weight -20", " weight 10 noreverse"))
		}
	}
	if r.IntN(3) > 0 {
		o.notifies = []string{"notify"}
	}
	if r.IntN(2) == 0 {
		o.notifies = append(o.notifies, "notify_master", "notify_backup", "notify_fault", "notify_stop")
	}
	return o
}

func (s scenario) newInstance(r *rand.Rand, id int) instance {
	in := instance{owner: s.newOwner(r, fmt.Sprint("VI_", id)), id: id, master: -1, preempt: r.IntN(4) > 0, routed: r.IntN(4) == 0}
	// Of two instances with nopreempt, keepalived's race may leave one on each host, which merged ones cannot follow.
	in.preempt = in.preempt || slices.ContainsFunc(s.instances, func(other instance) bool { return !other.preempt })
	for _, place := range r.Perm(s.hosts) {
		priority := 111 + 3*place + 10*r.IntN(2)
		if !in.preempt {
			priority = 31 + 83*place
		}
		in.priorities = append(in.priorities, priority)
	}
	if r.IntN(2) == 0 {
		if in.master = slices.Index(in.priorities, slices.Max(in.priorities)); r.IntN(6) == 0 {
			in.priorities[in.master] = 255
		}
	}
	if id > 0 && s.instances[id-1].preempt && r.IntN(3) == 0 { // a candidate for merging
		before := s.instances[id-1]
		in.priorities, in.master, in.preempt = before.priorities, before.master, before.preempt
		in.tracked = pick(r, in.tracked, before.tracked)
	}
	return in
}

// keepsFirstHolder reports whether nothing moves an instance from the host that happens to hold first.
func (in instance) keepsFirstHolder() bool {
	return !in.preempt || len(slices.Compact(slices.Sorted(slices.Values(in.priorities)))) < len(in.priorities)
}

// priorityVaries reports whether the priority that keepalived passes to a script can differ from the
// configured one, or is above vipd's range.
func (s scenario) priorityVaries(name string) bool {
	i := slices.IndexFunc(s.instances, func(in instance) bool { return in.name == name })
	if i < 0 {
		return false
	}
	tracked := s.instances[i].tracked
	if s.sync != nil && i < 2 {
		tracked = slices.Concat(tracked, s.sync.tracked)
	}
	in := s.instances[i]
	winsTie := in.master >= 0 && s.hosts == 2 && in.priorities[0] == in.priorities[1]
	return winsTie || slices.Contains(in.priorities, 255) || slices.ContainsFunc(tracked, func(line string) bool {
		return strings.Contains(line, "weight") || s.checks[line[1]-'0'].weight != ""
	})
}

func hostName(host int) string    { return fmt.Sprint("vm", host+1) }
func hostAddress(host int) string { return fmt.Sprint("10.11.12.", host+4) }

// files returns the configuration of a host by file name. dir has the scripts check and notify. Style 0
// is one plain file, style 1 has an include, and style 2 is one file for all hosts with @ lines.
func (s scenario) files(host int, dir string) map[string]string {
	var head, body, tail strings.Builder
	perHost := func(line func(host int) string) string {
		if s.style != 2 {
			return line(host) + "\n"
		}
		text := ""
		for h := range s.hosts {
			text += "@" + hostName(h) + " " + line(h) + "\n"
		}
		return text
	}
	head.WriteString("$WORD=w\n" + perHost(func(h int) string { return "$HOST=" + hostName(h) }))
	head.WriteString("global_defs {\n script_user root\n vrrp_version 3\n" + strings.Join(s.globals, "\n") + "\n}\n")
	if s.legacy.stop != "" {
		fmt.Fprintf(&head, "vrrp_script legacy {\n script %s/legacy.${HOST}\n interval 1\n timeout 5\n weight %d\n}\n", dir, s.legacy.weight)
	}
	for _, c := range s.checks {
		to := &head
		if c.late {
			to = &tail
		}
		if c.file {
			fmt.Fprintf(to, "track_file %s {\n file %s/value.${HOST}.%[1]s\n", c.name, dir)
		} else {
			fmt.Fprintf(to, "vrrp_script %s {\n script \"%s/check ${HOST} %[1]s %[3]s\" # a comment\n interval 1\n timeout 5\n", c.name, dir, c.arguments)
		}
		if c.weight != "" {
			fmt.Fprintf(to, " weight %s\n", c.weight)
		}
		to.WriteString("}\n")
	}
	if s.sync != nil {
		fmt.Fprintf(&body, "vrrp_sync_group G {\n group {\n  VI_0\n  VI_1\n }\n%s}\n", s.sync.text(dir, s.checks))
	}
	for _, in := range s.instances {
		fmt.Fprintf(&body, "vrrp_instance %s {\n interface eth0\n virtual_router_id %d\n advert_int 0.3\n", in.name, 50+in.id)
		body.WriteString(perHost(func(h int) string { return "state " + map[bool]string{true: "MASTER", false: "BACKUP"}[h == in.master] }))
		body.WriteString(perHost(func(h int) string { return fmt.Sprint("priority ", in.priorities[h]) }))
		body.WriteString(perHost(func(h int) string { return "unicast_src_ip " + hostAddress(h) }))
		body.WriteString(" unicast_peer {\n")
		for distance := 1; distance < s.hosts; distance++ {
			body.WriteString(perHost(func(h int) string { return hostAddress((h + distance) % s.hosts) }))
		}
		if s.legacy.stop != "" && in.id == 0 {
			fmt.Fprintf(&body, " }\n virtual_ipaddress { %s/24 }\n track_script { legacy }\n", in.vip())
		} else {
			fmt.Fprintf(&body, " }\n virtual_ipaddress { %s }\n", in.vip())
		}
		if in.gateway != "" {
			fmt.Fprintf(&body, " virtual_ipaddress_excluded {\n  %s\n }\n", in.gateway)
		}
		if !in.preempt {
			body.WriteString(" nopreempt\n")
		}
		if in.routed {
			fmt.Fprintf(&body, " virtual_routes {\n  src %s to 10.20.%d.0/24 via 10.11.12.100 dev eth0 table 7\n }\n", in.vip(), in.id)
			fmt.Fprintf(&body, " virtual_rules {\n  from %s table 7 priority %d\n }\n", in.vip(), 1000+in.id)
		}
		body.WriteString(in.text(dir, s.checks) + "}\n")
	}
	if s.style == 1 {
		return map[string]string{"keepalived.conf": head.String() + "include *.inc\n" + tail.String(), "instances.inc": body.String()}
	}
	return map[string]string{"keepalived.conf": head.String() + body.String() + tail.String()}
}

func (o owner) text(dir string, checks []check) string {
	lines := slices.Clone(o.lines)
	for _, list := range []string{"track_script", "track_file"} {
		items := slices.DeleteFunc(slices.Clone(o.tracked), func(line string) bool { return checks[line[1]-'0'].file != (list == "track_file") })
		if len(items) > 0 {
			lines = slices.Concat(lines, []string{list + " {"}, items, []string{"}"})
		}
	}
	for _, keyword := range o.notifies {
		log := o.name + ".state" // the scripts for single states share a log
		if keyword == "notify" {
			log = o.name + ".notify"
		}
		lines = append(lines, fmt.Sprintf(`%s "%s/notify ${HOST} %s %[1]s %[4]s"`, keyword, dir, log, o.argument))
	}
	return " " + strings.Join(lines, "\n ") + "\n"
}
