package keepalived

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
)

// Host is one host of a service that runs under keepalived.
type Host struct {
	Config Input // its keepalived.conf
	// Address is the fixed IP address of the host. It may be empty if the configuration has
	// unicast_src_ip.
	Address string
}

// Result is the converted configuration of all hosts, with the report.
type Result struct {
	Files []File   `json:"files"`
	Lines []Line   `json:"lines"`
	Todo  []string `json:"todo"` // what the operator must do or review, one sentence each
	// Balancers are the keepalived.conf files, without VRRP, of the hosts that have a virtual_server.
	Balancers []File `json:"balancers,omitempty"`
}

// File is a configuration of vipd, or of the keepalived that remains for LVS.
type File struct {
	Host string `json:"host"` // named after the host's file; "witness" for the witness
	Name string `json:"name"` // in /etc/vipd or /etc/keepalived
	Text string `json:"text"`
}

// Options say how to import.
type Options struct {
	// Witness is the fixed IP address of an additional host that only votes; empty if there is none.
	Witness string
	// Separate gives addresses that move independently a file and a cluster of their own. Otherwise
	// they become groups in one file.
	Separate bool
	Read     Reader
}

// Import converts the configurations of all hosts of a service. It fails at the first thing that it
// cannot read, or that vipd would refuse; the error names the place in the source.
func Import(of []Host, o Options) (*Result, error) {
	hosts, err := readHosts(of, o.Read)
	if err != nil {
		return nil, err
	}
	c := conversion{hosts: hosts, witness: o.Witness, voters: voters(hosts, o.Witness), homes: make(map[netip.Addr]*group)}
	if err := c.convert(groupsOf(hosts), o.Separate); err != nil {
		return nil, err
	}
	// The files are validated before they are compared, since the comparison would skip an invalid file.
	if err := c.vet(); err != nil {
		return nil, err
	}
	c.allowDifferences()
	c.announceWarnings()
	c.shareFiles()
	var r report
	for _, h := range hosts {
		// The report marks each statement without a fate as dropped, so the balancer first marks those that it keeps.
		c.balancer(h)
		r.add(h)
	}
	c.Lines = r.lines
	c.Todo = append(r.actions(), c.Todo...)
	if missing := missingVoter(c.voters, o.Witness); missing != "" {
		c.Todo = append(c.Todo, missing)
	}
	return &c.Result, nil
}

// conversion builds a Result.
type conversion struct {
	Result
	hosts   []*host
	witness string
	voters  []string              // the fixed addresses of all members
	homes   map[netip.Addr]*group // the group of each VIP
}

// maxGroups is the limit of one vipd.yaml.
const maxGroups = 32

// convert writes the files of all hosts: one for all groups, or one for each.
func (c *conversion) convert(groups []*group, separate bool) error {
	if !separate && len(groups) > maxGroups {
		return groups[maxGroups].first().At.Errorf("put instances that may move together into a vrrp_sync_group, or import with --separate",
			"%d sets of instances move independently, and one file can have %d groups", len(groups), maxGroups)
	}
	if !separate && len(groups) > 1 {
		return c.asGroups(groups)
	}
	for i, g := range groups {
		if err := c.asCluster(g, firstPort+i); err != nil {
			return err
		}
	}
	return nil
}

// asCluster writes the files of a cluster with one group.
func (c *conversion) asCluster(g *group, port int) error {
	for i, h := range c.hosts {
		if g.members[i] == nil {
			c.noteMissing(h, g)
			continue
		}
		node := nodeOf(h.address, port, h.origin)
		m := newMapping()
		m.set("node", node, nil)
		m.set("detect", g.detect, g.members[i].instances[0].last("advert_int"))
		s := section{mapping: m, group: g, member: g.members[i], hosts: c.hosts, homes: c.homes, place: g.name + ".yaml"}
		s.priority(node, "node.priority")
		if err := s.fill(); err != nil {
			return h.source.Blame(err)
		}
		c.write(h.name, g.name, h.comment(), port, m)
	}
	if c.witness != "" {
		c.write("witness", g.name, witnessComment, port, witness(c.witness, port, g.detect))
	}
	g.compareAddresses()
	return nil
}

// asGroups writes the files of a cluster with all groups. They share the shortest detect, so that no
// failover takes longer than before.
func (c *conversion) asGroups(groups []*group) error {
	detect := slices.MinFunc(groups, func(a, b *group) int { return cmp.Compare(a.detect, b.detect) }).detect
	for i, h := range c.hosts {
		m := newMapping()
		all := newMapping()
		m.set("node", nodeOf(h.address, firstPort, h.origin), nil)
		m.set("detect", detect, nil)
		m.set("groups", all, nil)
		for _, g := range groups {
			g.detect = detect
			if g.members[i] == nil {
				c.noteMissing(h, g)
				continue
			}
			s := section{mapping: newMapping(), group: g, member: g.members[i], hosts: c.hosts, homes: c.homes, place: "groups." + g.name}
			all.set(g.name, s.mapping, nil)
			s.priority(s.mapping, s.place+".priority")
			if err := s.fill(); err != nil {
				return h.source.Blame(err)
			}
		}
		c.write(h.name, "vipd", h.comment(), firstPort, m)
	}
	if c.witness != "" {
		c.write("witness", "vipd", witnessComment, firstPort, witness(c.witness, firstPort, detect))
	}
	for _, g := range groups {
		g.compareAddresses()
	}
	return nil
}

func (c *conversion) noteMissing(h *host, g *group) {
	c.Todo = append(c.Todo, fmt.Sprintf("%s has no instance with the virtual_router_id of %s, so it never holds that VIP", h.name, g.first().name()))
}

const witnessComment = "# a witness votes, and never holds the VIP\n"

func (c *conversion) write(host, name, comment string, port int, m mapping) {
	c.Files = append(c.Files, File{Host: host, Name: name + ".yaml", Text: comment + c.bootstrapComment(port) + m.text() + c.pairSetting()})
}
