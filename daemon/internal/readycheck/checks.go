package readycheck

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/services/liveness"
	"github.com/vipd/vipd/vip"
)

// checkDigests is [readiness.Part.Checks]. What a digest covers must not change between releases.
func checkDigests(cfg *config.Config, hosts []cluster.MemberStatus) map[string]string {
	digests := make(map[string]string)
	for _, s := range cfg.Services {
		if s.Liveness.IsValid() {
			digests[liveness.CheckName(s.Unit, s.Liveness)] = ""
		}
	}
	for _, c := range cfg.Checks {
		if _, isOwn := c.Probe.(health.Own); isOwn {
			continue
		}
		target := hostWord.ReplaceAllStringFunc(probeText(c.Probe), func(word string) string { return withoutHost(word, cfg, hosts) })
		sum := sha256.Sum256(fmt.Appendln(nil, target, c.Holder, c.Exclusive, c.Weight == 0))
		digests[c.Name] = fmt.Sprintf("%x", sum[:4])
	}
	return digests
}

// probeText says what a probe tests. The names of interfaces may differ between hosts.
func probeText(probe health.Probe) string {
	switch p := probe.(type) {
	case nil, health.Link:
		return ""
	case health.HTTP:
		return fmt.Sprintln(p.URL, p.Expect, p.Body, p.Host)
	}
	return probe.String()
}

// hostWord matches an IPv6 address, an IPv4 address, or what may be a host's name.
var hostWord = regexp.MustCompile(`[0-9a-fA-F]*(:[0-9a-fA-F]*){2,}|\d+(\.\d+){3}|[\w-]+`)

// withoutHost replaces the name or an address of this host, or of another member, by its role.
func withoutHost(word string, cfg *config.Config, hosts []cluster.MemberStatus) string {
	ip, _ := netip.ParseAddr(word) // most words are none
	if word == cfg.Node.Name || (ip.IsValid() && isOwnAddress(ip, cfg)) {
		return "SELF"
	}
	for _, m := range hosts {
		address, _ := netip.ParseAddrPort(m.Address) // Raft dials it
		if word == m.Name || (ip.IsValid() && ip == address.Addr()) {
			return "PEER"
		}
	}
	return word
}

func isOwnAddress(ip netip.Addr, cfg *config.Config) bool {
	if ip == cfg.Node.Address.Addr() || ip.IsLoopback() {
		return true
	}
	if slices.ContainsFunc(cfg.VIP.Addresses, func(a vip.Address) bool { return a.Prefix.Addr() == ip }) {
		return false
	}
	all, _ := net.InterfaceAddrs() // none after an error
	return slices.ContainsFunc(all, func(a net.Addr) bool { return strings.HasPrefix(a.String(), ip.String()+"/") })
}

// differentChecks reports a standby whose checks are not the holder's.
func (v view) differentChecks(m cluster.MemberStatus) []diag.Diagnostic {
	own := v.part(m.Member).Checks
	held := v.part(v.Leader).Checks
	if own == nil || held == nil || m.Witness || v.Leader.Witness {
		return nil
	}
	both := maps.Clone(own)
	maps.Copy(both, held)
	var differences []string
	for _, name := range slices.Sorted(maps.Keys(both)) {
		ours, has := own[name]
		theirs, holderHas := held[name]
		switch {
		case !has:
			differences = append(differences, m.Name+" lacks "+name)
		case !holderHas:
			differences = append(differences, v.Leader.Name+" lacks "+name)
		case ours != theirs:
			differences = append(differences, name+" is not the same")
		}
	}
	if len(differences) == 0 {
		return nil
	}
	return []diag.Diagnostic{diag.ChecksDiffer(m.Name, v.Leader.Name, cluster.Brief(strings.Join(differences, ", ")))}
}
