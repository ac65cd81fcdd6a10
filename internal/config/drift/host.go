package drift

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// Value is a setting as one host's file has it. It never leaves that host.
type Value struct {
	Key  string
	Text string // may be shown to operators and other hosts
	// Compared is what must agree, if that is not Text. Other hosts get only a digest of it.
	Compared string
	// IsTarget says that the value names what this host tests. The address of vm1 then means one thing in the file
	// of vm1 and another in that of vm2, so equal texts can disagree.
	IsTarget bool
}

// Host has the words that stand for one host and its peers. Two values agree if they differ only in those:
// "check vm1 vm2" on vm1 means the same as "check vm2 vm1" on vm2.
type Host struct {
	Name          string
	Interfaces    []string
	HasAddress    func(netip.Addr) bool // may be nil
	PeerNames     []string
	PeerAddresses []netip.Addr
}

// Converter turns the values of one host into settings.
type Converter struct {
	host   Host
	roles  map[string]string // by the name of a host or an interface
	dotted *strings.Replacer // for the names that hostWord would split, such as eth0.100
}

// Converter returns the converter for this host's values.
func (h Host) Converter() Converter {
	roles := make(map[string]string)
	for _, name := range h.Interfaces {
		roles[name] = "INTERFACE"
	}
	for _, name := range h.PeerNames {
		roles[name] = "PEER"
	}
	roles[h.Name] = "SELF"
	var pairs []string
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(roles))) { // eth0.100 before eth0.10
		if strings.Contains(name, ".") {
			pairs = append(pairs, name, roles[name])
		}
	}
	return Converter{host: h, roles: roles, dotted: strings.NewReplacer(pairs...)}
}

// Setting converts a value for a [Listing].
func (c Converter) Setting(v Value) Setting {
	literal := cmp.Or(v.Compared, v.Text)
	general := hostWord.ReplaceAllStringFunc(c.dotted.Replace(literal), c.role)
	s := Setting{Key: v.Key, Text: v.Text, Digests: []string{digest(general)}}
	if general != literal && !v.IsTarget {
		s.Digests = append(s.Digests, digest(literal))
	}
	return s
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:4])
}

// hostWord matches an IPv6 address, an IPv4 address, or what may be the name of a host or an interface.
var hostWord = regexp.MustCompile(`[0-9a-fA-F]*(:[0-9a-fA-F]*){2,}|\d+(\.\d+){3}|[\w-]+`)

// role returns what a word stands for, or the word itself if it names no host and no interface.
func (c Converter) role(word string) string {
	ip, err := netip.ParseAddr(word)
	switch {
	case err != nil:
		return cmp.Or(c.roles[word], word)
	case c.host.HasAddress != nil && c.host.HasAddress(ip):
		return "SELF"
	case slices.Contains(c.host.PeerAddresses, ip):
		return "PEER"
	}
	return word
}
