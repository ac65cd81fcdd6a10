package keepalived

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/keepalived/syntax"
)

// host is a Host whose configuration was read.
type host struct {
	name       string // after the file
	id         string // the name that @ conditions compare with
	file       string
	address    string
	origin     *statement // of the address; nil if it was given
	root       *statement
	directives []*statement
	globals    *statement // the statements of all global_defs
	instances  []*instance
	defined    map[string]*statement // by keyword and name, as "vrrp_script web"
	source     *syntax.Config
	stopped    bool // a script stops keepalived
}

func (h *host) comment() string { return fmt.Sprintf("# %s, from %s\n", h.name, printable(h.file)) }

// parse reads the configuration. keepalived compares @ conditions with the host name up to its first dot, unless it
// was started with another id; a condition with the whole name of the file or its directory shows that.
func (h *host) parse(in Input, files *includer) (err error) {
	h.id, _, _ = strings.Cut(h.name, ".")
	if h.source, err = syntax.Parse(syntax.File(in), syntax.Options{ID: h.id, Include: files.reader(h)}); err != nil {
		return err
	}
	for _, id := range []string{strings.TrimSuffix(filepath.Base(h.file), ".conf"), h.name} {
		if _, used := h.source.IDs[id]; used && id != h.id {
			h.id = id
			h.source, err = syntax.Parse(syntax.File(in), syntax.Options{ID: id, Include: files.reader(h)})
			break
		}
	}
	return err
}

// readHosts parses the configuration of each host, and finds its instances and its fixed address.
func readHosts(of []Host, read Reader) ([]*host, error) {
	var hosts []*host
	for i, name := range hostNames(of) {
		hosts = append(hosts, &host{name: name, file: of[i].Config.Name, address: of[i].Address})
	}
	files := newIncluder(hosts, read)
	for i, h := range hosts {
		if err := h.parse(of[i].Config, files); err != nil {
			return nil, err
		}
	}
	for _, h := range hosts {
		h.load(h.source)
		h.loadDirectives(h.source, files, hosts)
		if len(h.instances) == 0 {
			return nil, h.source.Blame(noInstance(h, h.source))
		}
		h.scanScripts(files)
	}
	identify(hosts)
	return hosts, chooseAddresses(hosts)
}

func noInstance(h *host, c *syntax.Config) error {
	for _, d := range c.Directives {
		if d.Kind == syntax.Include && len(d.Files) == 0 {
			return d.At.Errorf("copy the host's whole "+syntax.ConfigDir+" into a directory named after the host, and import the keepalived.conf in it",
				"there is no vrrp_instance, and %s matches no file", d.Text)
		}
	}
	return hint.New(printable(h.file)+": there is no vrrp_instance, so there is no VIP", "is this the right file?")
}

// load indexes the top-level statements.
func (h *host) load(c *syntax.Config) {
	h.root = &statement{block: statementsOf(c.Statements)}
	h.globals = &statement{}
	h.defined = make(map[string]*statement)
	for _, s := range h.root.all("global_defs") {
		s.taken("see the lines below")
		h.globals.block = append(h.globals.block, s.block...)
	}
	var instances, syncs []*statement
	for _, s := range h.root.all("vrrp_script", "vrrp_track_process", "vrrp_instance", "vrrp_sync_group", "track_file", "vrrp_track_file") {
		key := strings.Replace(s.keyword(), "vrrp_track_file", "track_file", 1) + " " + s.value()
		switch first := h.defined[key]; {
		case first != nil:
			s.dropped("keepalived ignores it, because %s has the same name", first.where()).review()
			continue
		case len(s.Words) != 2 && (s.keyword() == "vrrp_instance" || s.keyword() == "vrrp_sync_group"):
			s.dropped("keepalived ignores it, because its name is not one word").review()
			continue
		case s.keyword() == "vrrp_instance":
			instances = append(instances, s)
		case s.keyword() == "vrrp_sync_group":
			syncs = append(syncs, s)
		}
		h.defined[key] = s
	}
	h.instances = instancesOf(h, instances, syncs)
}

// loadDirectives gives each directive its fate.
func (h *host) loadDirectives(c *syntax.Config, files *includer, hosts []*host) {
	add := func(at syntax.Place, order int, text string) *statement {
		s := &statement{At: at, Order: order, Words: []string{text}}
		h.directives = append(h.directives, s)
		return s
	}
	for _, d := range c.Directives {
		switch s := add(d.At, d.Order, d.Text); d.Kind {
		case syntax.Variable:
			s.taken("replaced by its value where it is used")
		case syntax.Loop:
			s.taken("expanded")
		case syntax.Include:
			files.judge(h, s, d.Files)
		case syntax.OtherHost:
			s.dropped("the line is not for %s", h.id)
		case syntax.Directory:
			s.changed("replaced by %s: correct the path if the host keeps this file elsewhere", syntax.ConfigDir).review()
		case syntax.Random:
			s.changed("replaced by the middle of its range: vipd needs no random values, and hosts may have the same priority").review()
		case syntax.ExtraBrace:
			s.dropped("this } closes nothing, so a block above may end too early, for keepalived as for the import").review()
		case syntax.MissingBrace:
			s.changed("the block has no closing }, and ends with the file: is the file complete?").review()
		case syntax.Suspect:
			s.Words[0] = fmt.Sprint("column ", d.At.Column)
			s.changed("%s. The import reads it as keepalived does; if that is not what you mean, %s, and import again", d.Text, d.Advice).review()
		}
	}
	for _, id := range slices.Sorted(maps.Keys(c.IDs)) {
		if !slices.ContainsFunc(hosts, func(other *host) bool { return other.id == id }) {
			add(c.IDs[id], 0, "@"+id).dropped("no file is named after the host %s: if it is one of these hosts, name its file %[1]s.conf and import again", id).review()
		}
	}
}

// hostNames names the hosts after their files, or after the directories if the files have one name.
func hostNames(of []Host) []string {
	base := func(file string) string {
		return validName(strings.TrimSuffix(filepath.Base(file), filepath.Ext(file)))
	}
	directory := func(file string) string { return base(filepath.Dir(file) + ".") }
	for _, name := range []func(string) string{base, directory} {
		var names []string
		for _, h := range of {
			names = append(names, name(h.Config.Name))
		}
		if len(slices.Compact(slices.Sorted(slices.Values(names)))) == len(names) && !slices.Contains(names, "witness") {
			return names
		}
	}
	var names []string
	for i := range of {
		names = append(names, fmt.Sprintf("host%d", i+1))
	}
	return names
}

// chooseAddresses sets the address of each host that has none. It takes the source address of the same
// instance on all hosts if it can, because other instances may be on other networks.
func chooseAddresses(hosts []*host) error {
	sources := make(map[string]int) // on how many hosts an instance has a source address
	for _, h := range hosts {
		for _, in := range h.instances {
			if in.sourceIP() != "" {
				sources[in.id]++
			}
		}
	}
	common := ""
	if i := slices.IndexFunc(hosts[0].instances, func(in *instance) bool { return sources[in.id] == len(hosts) }); i >= 0 {
		common = hosts[0].instances[i].id
	}
	users := make(map[string]*host)
	for _, h := range hosts {
		origin := "--address"
		for _, in := range h.instances {
			if source := in.source(); h.address == "" && (common == "" || in.id == common) {
				h.address = in.sourceIP()
				h.origin = source
				origin = source.where()
			}
		}
		if h.address == "" {
			return hint.New(printable(h.file)+": the file does not have the fixed address of its host (unicast_src_ip)",
				"add the fixed addresses of the hosts, in the order of the files: --address 10.11.12.4,10.11.12.5")
		}
		if other := users[h.address]; other != nil {
			return hint.New(fmt.Sprintf("%s: the address %s, from %s, is also that of %s", printable(h.file), h.address, origin, printable(other.file)),
				"each host needs its own address and its own included files: copy each host's "+syntax.ConfigDir+" into a directory named after the host")
		}
		users[h.address] = h
		for _, in := range h.instances {
			if source := in.source(); in.sourceIP() == h.address {
				source.taken("node.address")
			} else {
				source.dropped("vipd talks to its peers from one address, %s", h.address)
			}
		}
	}
	return nil
}
