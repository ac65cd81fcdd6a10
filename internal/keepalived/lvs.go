package keepalived

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// balances reports whether keepalived must keep running on the host, for LVS.
func (h *host) balances() bool { return len(h.root.all("virtual_server")) > 0 }

// processName returns the name of keepalived's parent process.
func (h *host) processName() string {
	return cmp.Or(h.globals.last("process_name").value(), "keepalived")
}

// balancer writes the keepalived.conf without VRRP of a host that has a virtual_server.
func (c *conversion) balancer(h *host) {
	if !h.balances() {
		return
	}
	var text strings.Builder
	fmt.Fprintf(&text, "# %s, from %s, without VRRP: vipd moves the VIPs\nglobal_defs {\n", h.name, printable(h.file))
	known := reasons()
	keep := func(s *statement, depth int) {
		s.write(&text, depth)
		if s.fate == "" && (known[s.keyword()].lvs || depth == 0) {
			s.changed("kept in keepalived.conf")
			s.opaque = true
		}
	}
	for _, s := range h.globals.block {
		if !strings.HasPrefix(s.keyword(), "vrrp_") && s.keyword() != "lvs_sync_daemon" {
			keep(s, 1)
		}
	}
	text.WriteString(h.syncDaemon() + "}\n")
	for _, s := range h.root.all("net_namespace", "net_namespace_ipvs", "instance", "use_pid_dir", "child_wait_time") {
		s.write(&text, 0)
	}
	for _, s := range h.root.block {
		if slices.Contains([]string{"virtual_server", "virtual_server_group", "SSL"}, s.keyword()) || h.isChecked(s) {
			keep(s, 0)
		}
	}
	for _, s := range h.root.all("virtual_server") {
		c.markDirectors(h, s)
	}
	c.Balancers = append(c.Balancers, File{Host: h.name, Name: "keepalived.conf", Text: text.String()})
	if len(c.Balancers) == 1 {
		c.Todo = append(c.Todo, "vipd does not balance load, so keepalived keeps the virtual_server blocks, and the check lvs watches it: "+
			"copy the keepalived.conf that --to writes to /etc/vipd too, where `vipd cutover` finds it")
	}
}

// isChecked reports whether s defines a file or a BFD session, and a real server has a check of that kind.
func (h *host) isChecked(s *statement) bool {
	checker := map[string]string{"track_file": "FILE_CHECK", "vrrp_track_file": "FILE_CHECK", "bfd_instance": "BFD_CHECK"}[s.keyword()]
	return checker != "" && slices.ContainsFunc(h.root.items("virtual_server"), func(server *statement) bool { return len(server.all(checker)) > 0 })
}

// write prints the statement with its block, as keepalived reads it.
func (s *statement) write(to *strings.Builder, depth int) {
	indent := strings.Repeat("    ", depth)
	parts := strings.Split(s.Raw, `"`)
	for i := 0; i < len(parts); i += 2 {
		parts[i] = strings.NewReplacer("#", `\#`, "!", `\!`).Replace(parts[i])
	}
	to.WriteString(indent + strings.Join(parts, `"`))
	if s.Braces {
		to.WriteString(" {\n")
		for _, in := range s.block {
			in.write(to, depth+1)
		}
		to.WriteString(indent + "}")
	}
	to.WriteString("\n")
}

// syncDaemon returns the lvs_sync_daemon line without its VRRP instance, or "". The host then both sends and
// receives connections.
func (h *host) syncDaemon() string {
	line := h.globals.first("lvs_sync_daemon")
	owner := (*statement)(nil)
	for _, in := range h.instances {
		if old := in.last("lvs_sync_daemon_interface"); line.missing() && !old.missing() {
			line = old
			owner = in.statement
		}
	}
	if line.value() == "" {
		return ""
	}
	words := []string{"lvs_sync_daemon", line.value()}
	for rest := line.Words[2:]; len(rest) > 0; rest = rest[1:] {
		if len(rest) > 1 && slices.Contains([]string{"id", "maxlen", "port", "ttl", "group"}, rest[0]) {
			words = append(words, rest[:2]...)
			rest = rest[1:]
		} else if named := h.defined["vrrp_instance "+rest[0]]; named != nil {
			owner = named
		} else if owner != nil && strings.Trim(rest[0], "0123456789") == "" { // the id of keepalived 1.2
			words = append(words, "id", rest[0])
		}
	}
	if owner != nil && !slices.Contains(words[2:], "id") {
		words = append(words, "id", cmp.Or(owner.last("virtual_router_id").value(), "0"))
	}
	line.changed("kept in keepalived.conf without an instance, so every host both sends and receives connections")
	return "    " + strings.Join(words, " ") + "\n"
}

// directServers returns the real servers of a virtual_server that must accept packets for the VIP themselves.
func directServers(service *statement) (found []*statement) {
	method := func(s *statement, byDefault string, keywords ...string) string {
		for _, line := range s.all(keywords...) {
			byDefault = line.value()
		}
		return byDefault
	}
	usual := method(service, "NAT", "lb_kind", "lvs_method")
	for _, server := range service.all("real_server", "sorry_server") {
		own := method(server, usual, "lvs_method")
		if server.keyword() == "sorry_server" {
			own = method(service, usual, "sorry_server_lvs_method")
		}
		if own == "DR" || own == "TUN" {
			found = append(found, server)
		}
	}
	return found
}

// markDirectors marks a virtual_server that sends packets for a VIP to another member, whose gate drops them.
func (c *conversion) markDirectors(h *host, service *statement) {
	if ip, err := netip.ParseAddr(service.value()); err == nil && c.homes[ip] == nil {
		return
	}
	for _, server := range directServers(service) {
		if c.isOtherMember(h, server.value()) {
			service.changed("this cannot work under vipd: the real server %s (%s) is also a director, and as a standby it drops all packets for the VIP. "+
				"Move the real servers to hosts without vipd, or replace LVS by HAProxy on all hosts "+
				"(/usr/share/doc/vipd/docs/recipes.md)", server.value(), server.where()).review()
		}
	}
}

// isOtherMember reports whether an address is that of a host other than h which may hold the VIPs.
func (c *conversion) isOtherMember(h *host, address string) bool {
	ip, err := netip.ParseAddr(address)
	is := func(text string) bool {
		other, err := netip.ParseAddr(text)
		return err == nil && other == ip
	}
	has := func(other *host) bool {
		return is(other.address) || slices.ContainsFunc(other.instances, func(in *instance) bool { return is(in.sourceIP()) })
	}
	isPeer := slices.ContainsFunc(h.instances, func(in *instance) bool {
		return slices.ContainsFunc(in.items("unicast_peer"), func(peer *statement) bool { return is(withoutLength(peer.keyword())) })
	})
	return err == nil && !has(h) && (isPeer || slices.ContainsFunc(c.hosts, has))
}

// forward sets vip.forward to false for IPVS by firewall mark with direct routing: a standby would otherwise pass
// the VIP's packets to the real servers.
func (s section) forward(v mapping) {
	for _, service := range s.host.root.all("virtual_server") {
		marked := service.value() == "fwmark" || (service.value() == "group" && slices.ContainsFunc(s.host.root.all("virtual_server_group"), func(g *statement) bool {
			return g.value() == service.after("group") && (len(g.all("fwmark")) > 0 || len(s.host.globals.all("nftables_ipvs")) > 0)
		}))
		if marked && len(directServers(service)) > 0 {
			v.set("forward", false, service)
			return
		}
	}
}
