package keepalived

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/internal/drift"
)

// Under keepalived, each host often passes its own arguments to the same script. The hosts of vipd compare their
// configurations, and would warn of that for as long as it lasts.

// allowOtherArguments adds may_differ to the files of each cluster whose hosts run a script with different arguments.
// Any other difference remains a warning. The files must be valid.
func (c *conversion) allowOtherArguments() {
	entries := make(map[string][]string) // by the name of the file, which is that of the cluster
	for _, f := range c.Files {
		if _, done := entries[f.Name]; done {
			continue
		}
		entries[f.Name] = c.otherArguments(f.Name)
		if len(entries[f.Name]) > 0 {
			c.Todo = append(c.Todo, "the hosts pass different arguments to a script, which may_differ in "+f.Name+
				" accepts: check that this is intended")
		}
	}
	for i, f := range c.Files {
		if len(entries[f.Name]) > 0 {
			m := newMapping()
			m.set("may_differ", entries[f.Name], nil)
			c.Files[i].Text += m.text()
		}
	}
}

// otherArguments returns an entry of may_differ for each command whose arguments differ between the files of one name.
func (c *conversion) otherArguments(name string) (entries []string) {
	var files []*config.Config
	var host drift.Host
	for _, f := range c.Files {
		if f.Name != name {
			continue
		}
		if file, err := config.Vet("-", strings.NewReader(f.Text)); err == nil {
			files = append(files, file)
			host.PeerAddresses = append(host.PeerAddresses, file.Node.Address.Addr())
		}
	}
	sides := make(map[string][]drift.Side) // by the start of a group's keys
	for _, file := range files {
		host.HasAddress = func(ip netip.Addr) bool { return ip == file.Node.Address.Addr() || ip.IsLoopback() }
		sides[""] = append(sides[""], drift.Side{Listing: file.Shared(host)})
		for _, group := range file.Groups {
			prefix := "groups." + group.Group + "."
			sides[prefix] = append(sides[prefix], drift.Side{Listing: group.Shared(host)})
		}
	}
	for prefix, group := range sides {
		for _, d := range drift.Compare(group) {
			if d.IsInArguments() {
				entries = append(entries, prefix+d.Key+drift.Arguments)
			}
		}
	}
	slices.Sort(entries)
	return entries
}
