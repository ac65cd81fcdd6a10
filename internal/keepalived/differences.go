package keepalived

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/drift"
)

// Under keepalived, the hosts often have different scripts, arguments or checks. The hosts of vipd compare their
// configurations, and would warn of each difference for as long as it lasts.

// allowDifferences adds may_differ to the files of each cluster whose hosts differ, and has the operator review the
// entries. The files must be valid.
func (c *conversion) allowDifferences() {
	entries := make(map[string][]string) // by the name of the file, which is that of the cluster
	for _, f := range c.Files {
		if _, done := entries[f.Name]; done {
			continue
		}
		entries[f.Name] = nil
		for _, d := range c.differences(f.Name) {
			entry := d.Key
			how := valuesText(d)
			if d.IsInArguments() {
				entry += drift.Arguments
				how = "the hosts pass different arguments"
			}
			entries[f.Name] = append(entries[f.Name], entry)
			c.Todo = append(c.Todo, printable(d.Key+" differs: "+how+". may_differ in "+f.Name+" accepts that; check that it is intended"))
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

// valuesText returns what each host has for a key.
func valuesText(d drift.Difference) string {
	var values []string
	for _, e := range d.Hosts {
		values = append(values, cmp.Or(e.Text, "none")+" on "+e.Host)
	}
	return strings.Join(values, ", ")
}

// differences returns what the hosts would report about the files of one name, with the group in each key. It omits the
// VIPs: no setting lets hosts with different VIPs take over from each other, and [group.compareAddresses] marks such
// VIPs.
func (c *conversion) differences(name string) (all []drift.Difference) {
	var files []*config.Config
	var names []string
	var host drift.Host
	for _, f := range c.Files {
		if f.Name != name {
			continue
		}
		if file, err := config.Vet("-", strings.NewReader(f.Text)); err == nil {
			files = append(files, file)
			names = append(names, f.Host)
			host.PeerAddresses = append(host.PeerAddresses, file.Node.Address.Addr())
		}
	}
	// The listings are made only now, since each needs the addresses of all hosts.
	sides := make(map[string][]drift.Side) // by the start of a group's keys
	for i, file := range files {
		host.HasAddress = func(ip netip.Addr) bool { return ip == file.Node.Address.Addr() || ip.IsLoopback() }
		sides[""] = append(sides[""], drift.Side{Host: names[i], Listing: file.Shared(host)})
		for _, group := range file.Groups {
			prefix := "groups." + group.Group + "."
			sides[prefix] = append(sides[prefix], drift.Side{Host: names[i], Listing: group.Shared(host)})
		}
	}
	for prefix, group := range sides {
		for _, d := range drift.Compare(group) {
			if !drift.Covers("vip.addresses", d.Key) {
				d.Key = prefix + d.Key
				all = append(all, d)
			}
		}
	}
	slices.SortFunc(all, func(a, b drift.Difference) int { return strings.Compare(a.Key, b.Key) })
	return all
}
