package keepalived

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"go.yaml.in/yaml/v4"
)

// voters returns the fixed addresses of the members: the imported hosts, the witness, and unicast peers
// for which there is no file. A host with instances on several networks has an address in each, so only
// the peers on the network of node.address can be further hosts.
func voters(hosts []*host, witness string) []string {
	found := map[string]bool{}
	owners := make(map[netip.Addr]string) // the name of the host with each known address
	add := func(text, name string) {
		if ip, err := netip.ParseAddr(text); err == nil {
			owners[ip] = name
		}
	}
	add(witness, "the witness")
	if witness != "" {
		found[witness] = true
	}
	for _, h := range hosts {
		found[h.address] = true
		add(h.address, h.name)
		for _, in := range h.instances {
			add(in.sourceIP(), h.name)
		}
	}
	for _, h := range hosts {
		for _, in := range h.instances {
			for _, list := range in.all("unicast_peer") {
				list.changed("the members are set by `vipd join` or cluster.expect")
			}
			peers := in.items("unicast_peer")
			source := in.sourceIP()
			for _, line := range peers {
				ip, err := netip.ParseAddr(withoutLength(line.keyword()))
				switch {
				case err != nil:
					line.dropped("it is not an IP address")
				case owners[ip] != "":
					line.taken("%s", owners[ip])
				case source == h.address || (source == "" && sameNetwork(ip, h.address)):
					found[ip.String()] = true
					line.changed("counted as a member, but there is no file for it: import the files of all hosts at once").review()
				case len(peers) >= len(hosts):
					line.dropped("not counted as a member, because it is not on the network of node.address: if it is a further host, import its file too").review()
				default:
					line.dropped("it is not on the network of node.address, so it is taken for a second address of an imported host")
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// sameNetwork guesses whether two addresses are on one link: keepalived.conf has no netmask for them.
func sameNetwork(peer netip.Addr, address string) bool {
	bits := 64
	if peer.Is4() {
		bits = 24
	}
	ip, err := netip.ParseAddr(address)
	return err == nil && netip.PrefixFrom(peer, bits).Contains(ip)
}

// missingVoter says what is missing for a quorum that survives the loss of a host, or what stands in for it;
// "" if nothing is missing.
func missingVoter(voters []string, witness string) string {
	switch n := len(voters); {
	case n%2 == 0 && witness != "":
		return fmt.Sprintf("with the witness there are %d voters, which tolerate no more failures than %d: "+
			"import the files of all hosts at once, or omit the witness", n, n-1)
	case n == 1:
		return "only one host is known: import the files of all hosts at once"
	case n == 2:
		return "the two hosts become a pair in the mode available: as with VRRP, both can hold the VIP while the network between them is split. " +
			"To keep one holder in a split, run `vipd witness add` later, or import again with --witness and the fixed address of a small third machine"
	case n%2 == 0:
		return fmt.Sprintf("%d hosts have no quorum if they split evenly, so add a witness: `vipd witness add` "+
			"keeps one in an object store; for a small third machine, import again with --witness and its fixed address", n)
	}
	return ""
}

// isPair reports whether two hosts are all the voters.
func (c *conversion) isPair() bool { return len(c.voters) == 2 && c.witness == "" }

// pairSetting returns the lines that make two hosts fail over as they did under keepalived; "" for other clusters.
func (c *conversion) pairSetting() string {
	if !c.isPair() {
		return ""
	}
	return "witness:\n  url: pair://available # as with VRRP, both hosts can hold the VIP while the network is split\n"
}

// bootstrapComment returns the setting for automatic bootstrap as a comment; "" while a voter is missing.
func (c *conversion) bootstrapComment(port int) string {
	voters := c.voters
	if (len(voters)%2 == 0 && !c.isPair()) || len(voters) == 1 {
		return ""
	}
	var addresses []string
	for _, address := range voters {
		addresses = append(addresses, withPort(address, port))
	}
	cluster := newMapping()
	m := newMapping()
	cluster.Style = yaml.FlowStyle
	cluster.set("expect", addresses, nil)
	cluster.set("secret_file", "/etc/vipd/secret", nil)
	m.set("cluster", cluster, nil)
	return "# The hosts form their cluster by themselves if all have the same secret and this line:\n# " + m.text()
}

// witness returns the file of a host that only votes.
func witness(address string, port int, detect time.Duration) mapping {
	n := nodeOf(address, port, nil)
	n.set("witness", true, nil)
	m := newMapping()
	m.set("node", n, nil)
	m.set("detect", detect, nil)
	return m
}
