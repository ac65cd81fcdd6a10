package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/vipd/vipd/config"
)

// firewall finds ports that other hosts need but that nftables blocks. It
// cannot see cloud security rules or legacy iptables.
func firewall(ctx context.Context, h *Host) ([]Finding, error) {
	rules, err := h.readRuleset(ctx)
	if err != nil {
		return nil, err
	}
	var found []Finding
	for _, n := range h.needed() {
		chain, closed := rules.closedTo(n.port)
		if !closed {
			continue
		}
		found = append(found, Finding{
			What: fmt.Sprintf("the firewall of this host drops %s packets to port %d (chain %s of table %s %s)",
				strings.ToUpper(n.port.protocol), n.port.number, chain.Name, chain.Family, chain.Table),
			Why: n.why, Remedy: rules.remedy(chain, n.port),
		})
	}
	if older := strings.Fields(h.read("proc/thread-self/net/ip_tables_names")); len(older) > 0 {
		return found, errors.New("rules of the older iptables were not checked: `iptables-legacy -S` shows them")
	}
	return found, nil
}

type need struct {
	port port
	why  string
}

// needed lists the ports that other hosts connect to.
func (h *Host) needed() []need {
	own := h.cfg.Node.Address.Port()
	needs := []need{{port{"tcp", own}, "the other hosts of the cluster can't connect to this one: it neither votes nor takes over"}}
	for _, group := range h.cfg.All() {
		if p := group.Probe.Listen; p.IsValid() {
			needs = append(needs, need{port{"tcp", p.Port()}, "load balancers cannot probe this host, and send nothing to it when it holds"})
		}
	}
	if slices.ContainsFunc(h.cfg.All(), func(group *config.Config) bool { return group.VIP.Relay != nil }) {
		needs = append(needs, need{port{"udp", own}, "what clients send to other hosts does not get here when this host holds, and this host never learns who holds"})
	}
	if p := h.cfg.Admin.Listen; p.IsValid() && !p.Addr().IsLoopback() {
		needs = append(needs, need{port{"tcp", p.Port()}, "monitoring cannot reach this host"})
	}
	return needs
}

// readRuleset asks nft(8).
func (h *Host) readRuleset(ctx context.Context) (ruleset, error) {
	text, err := h.run(ctx, "/usr/sbin/nft", "--json", "list", "ruleset")
	if errors.Is(err, fs.ErrNotExist) {
		return ruleset{}, errors.New("nft is not installed, so it is not known what the firewall of this host lets through")
	}
	if err != nil {
		return ruleset{}, err
	}
	version := "ip"
	if h.cfg.Node.Address.Addr().Is6() {
		version = "ip6"
	}
	return parseRuleset(text, version)
}
