package cutover

import (
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// defaultFile is the configuration of a keepalived that was started without -f.
const defaultFile = "/etc/keepalived/keepalived.conf"

// Conf is the text of keepalived's configuration, with its includes and without comments. Its methods only search
// that text, so they do not see what variables and loops compute.
type Conf string

// statementStart precedes a keyword. Elsewhere the same word is an argument, as in "/etc/init.d/nftables reload".
const statementStart = `(?m)(?:^|[{}])[ \t]*(?:@\S+[ \t]+)?`

var (
	comment      = regexp.MustCompile(`(?m)(^|\s)[#!].*$`)
	include      = regexp.MustCompile(`(?m)^\s*(?:@\S+\s+)?include[rmwba]?\s+"?([^"\s]+)"?`)
	instance     = regexp.MustCompile(`\bvrrp_instance\s`)
	addressBlock = regexp.MustCompile(`\bvirtual_ipaddress(?:_excluded)?\s*\{([^}]*)`)
	peerBlock    = regexp.MustCompile(`\bunicast_peer\s*\{([^}]*)`)
	groupLine    = regexp.MustCompile(statementStart + `(?:vrrp_mcast_group[46]|mcast_dst_ip)[ \t]+(\S+)`)
	tableLine    = regexp.MustCompile(statementStart + `nftables[ \t]+"?([^"\s}]+)`)
	dropKeyword  = regexp.MustCompile(statementStart + `(no_accept|vrrp_strict|strict_mode)\b`)
)

// ReadConf reads a file as a keepalived does whose root directory is root.
func ReadConf(root, file string) (Conf, error) {
	const maxDepth = 8
	text, err := expand(root, file, maxDepth)
	return Conf(text), err
}

func expand(root, file string, depth int) (string, error) {
	raw, err := os.ReadFile(filepath.Join(root, file))
	if err != nil || depth == 0 {
		return "", err
	}
	text := comment.ReplaceAllString(string(raw), "")
	return include.ReplaceAllStringFunc(text, func(line string) string {
		pattern := include.FindStringSubmatch(line)[1]
		if !filepath.IsAbs(pattern) {
			pattern = filepath.Join(filepath.Dir(file), pattern)
		}
		var included strings.Builder
		names, _ := filepath.Glob(filepath.Join(root, pattern)) // keepalived skips what it cannot read too
		for _, name := range names {
			part, _ := expand(root, strings.TrimPrefix(name, filepath.Clean(root+"/")), depth-1)
			included.WriteString("\n" + part)
		}
		return included.String()
	}), nil
}

// HasVRRP reports whether there is a vrrp_instance.
func (c Conf) HasVRRP() bool { return instance.MatchString(string(c)) }

// Names reports whether one of the addresses occurs anywhere.
func (c Conf) Names(some []netip.Addr) bool { return overlap(addressesIn(string(c)), some) }

// VIPs returns the addresses of all instances.
func (c Conf) VIPs() (all []netip.Addr) {
	for _, block := range addressBlock.FindAllStringSubmatch(string(c), -1) {
		for line := range strings.Lines(block[1]) {
			found := addressesIn(line) // a second one is a broadcast or peer address
			all = append(all, found[:min(1, len(found))]...)
		}
	}
	return all
}

// computesVIPs reports whether a variable or a loop yields addresses, which [Conf.VIPs] then lacks.
func (c Conf) computesVIPs() bool {
	return slices.ContainsFunc(addressBlock.FindAllString(string(c), -1), func(block string) bool { return strings.Contains(block, "$") })
}

// Peers returns the longest list of unicast peers, without this host's own addresses.
func (c Conf) Peers(own []netip.Addr) (longest []netip.Addr) {
	for _, block := range peerBlock.FindAllStringSubmatch(string(c), -1) {
		peers := slices.DeleteFunc(addressesIn(block[1]), func(ip netip.Addr) bool { return slices.Contains(own, ip) })
		slices.SortFunc(peers, netip.Addr.Compare)
		peers = slices.Compact(peers)
		if len(peers) > len(longest) {
			longest = peers
		}
	}
	return longest
}

// multicastGroups returns the groups to which adverts may go.
func (c Conf) multicastGroups() []netip.Addr {
	groups := []netip.Addr{netip.MustParseAddr("224.0.0.18"), netip.MustParseAddr("ff02::12")}
	for _, line := range groupLine.FindAllStringSubmatch(string(c), -1) {
		groups = append(groups, addressesIn(line[1])...)
	}
	return groups
}

// Table returns the name of the nftables table that keepalived uses if it needs one.
func (c Conf) Table() string {
	if line := tableLine.FindStringSubmatch(string(c)); line != nil {
		return line[1]
	}
	return "keepalived"
}

// DropKeyword returns a keyword that can make a master drop packets for its VIPs, or "".
func (c Conf) DropKeyword() string {
	if line := dropKeyword.FindStringSubmatch(string(c)); line != nil {
		return line[1]
	}
	return ""
}

func addressesIn(text string) (found []netip.Addr) {
	isSeparator := func(r rune) bool { return !strings.ContainsRune("0123456789abcdefABCDEF.:", r) }
	for word := range strings.FieldsFuncSeq(text, isSeparator) {
		if ip, err := netip.ParseAddr(word); err == nil {
			found = append(found, ip)
		}
	}
	return found
}

func overlap(a, b []netip.Addr) bool {
	return slices.ContainsFunc(a, func(ip netip.Addr) bool { return slices.Contains(b, ip) })
}
