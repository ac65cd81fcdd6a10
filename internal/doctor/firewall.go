package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

// firewall has the other members connect to the ports that this host needs open. The rule set only names the cause,
// and stands in where they cannot test. It never shows that a filtered port is open.
func firewall(ctx context.Context, h *Host) ([]Finding, error) {
	rules, unread := h.readRuleset(ctx)
	needs := h.needed()
	f := filter{rules: rules, absent: unread == nil && !rules.filters(), attempts: h.attempts(ctx, needs, rules)}
	var found []Finding
	var unknown []string
	for _, n := range needs {
		closed, doubt := f.judge(n)
		for _, finding := range closed {
			if n.from == clients {
				finding = h.explaining(finding, diag.CodeServicePortBlocked, h.cfg.Node.Name)
			}
			found = append(found, finding)
		}
		if doubt != "" && !slices.Contains(unknown, doubt) {
			unknown = append(unknown, doubt)
		}
	}
	if len(unknown) == 0 {
		return found, nil
	}
	if unread != nil {
		unknown = append(unknown, unread.Error())
	}
	return found, errors.New(strings.Join(unknown, "; "))
}

// attempt is what the other members met at one port, by their names.
type attempt struct{ connected, refused, dropped, untried []string }

// attempts asks the other members to connect. They try again where packets may have been dropped by chance.
func (h *Host) attempts(ctx context.Context, needs []need, rules ruleset) map[netip.AddrPort]attempt {
	var targets []netip.AddrPort
	for _, n := range needs {
		if at := netip.AddrPortFrom(n.at, n.port); n.at.IsValid() && n.port != 0 && !slices.Contains(targets, at) {
			targets = append(targets, at)
		}
	}
	all := make(map[netip.AddrPort]attempt)
	for round := 0; round < 2 && h.testPorts != nil; round++ {
		for some := range slices.Chunk(targets, control.MaxPortTargets) {
			results, _ := h.testPorts(ctx, control.PortTest{Targets: some}) // without results the ports count as untested
			for i, at := range some {
				all[at] = attemptAt(results, i)
			}
		}
		targets = slices.DeleteFunc(targets, func(at netip.AddrPort) bool {
			_, explained := rules.closedTo(port{"tcp", at.Port()})
			return explained || len(all[at].dropped) == 0
		})
	}
	return all
}

func attemptAt(results []control.PortResult, i int) (a attempt) {
	for _, r := range results {
		list := &a.untried
		if i < len(r.Outcomes) {
			switch hostreport.Outcome(r.Outcomes[i]) {
			case hostreport.Connected:
				list = &a.connected
			case hostreport.Refused:
				list = &a.refused
			case hostreport.Dropped:
				list = &a.dropped
			}
		}
		*list = append(*list, r.Member)
	}
	return a
}

// filter is the evidence about this host's firewall.
type filter struct {
	rules    ruleset
	absent   bool // it is established that no rule filters incoming packets
	attempts map[netip.AddrPort]attempt
}

// judge returns a finding if the port of n is closed, nothing if it is open, and otherwise why that is unknown.
func (f filter) judge(n need) (closed []Finding, doubt string) {
	switch {
	case n.port != 0:
	case f.absent:
		return nil, ""
	case n.holds:
		return nil, "the service's port is not known: set drill.probe to it"
	default:
		return nil, "the service's port is not known here: set drill.probe, or run this on the holder"
	}
	p := port{n.protocol, n.port}
	what, doubt := f.judgePort(n, p)
	if what == "" {
		return nil, doubt
	}
	return []Finding{{What: what, Why: n.why, Remedy: f.rules.remedy(p) + n.advice}}, ""
}

// judgePort says what shows a port to be closed, or why that is unknown. Both are empty if it is open.
func (f filter) judgePort(n need, p port) (closed, doubt string) {
	a := f.attempts[netip.AddrPortFrom(n.at, p.number)]
	passed := a.connected
	failed := a.dropped
	if n.listens {
		failed = slices.Concat(failed, a.refused)
	} else if f.absent || f.rules.names(p) { // otherwise the refusal may be the firewall's
		passed = slices.Concat(passed, a.refused)
	}
	c, drops := f.rules.closedTo(p)
	cannot := fmt.Sprintf("%s cannot connect to %s", strings.Join(failed, ", "), netip.AddrPortFrom(n.at, p.number))
	allPassed := len(passed) > 0 && len(failed)+len(a.untried) == 0
	closedToClients := n.from == clients && len(passed) == 0 && f.rules.filters() && !f.rules.names(p)
	switch {
	case n.inUse, len(a.connected) > 0 && n.from != members, allPassed && (!drops || len(a.connected) > 0):
		return "", ""
	case drops && len(a.connected) == 0:
		return fmt.Sprintf("the firewall of this host drops %s packets to port %d (chain %s of table %s %s)",
			strings.ToUpper(p.protocol), p.number, c.Name, c.Family, c.Table), ""
	case len(failed) > 0 && (n.from == members || closedToClients):
		return cannot, ""
	case len(failed) > 0:
		return "", cannot + ", which may be open to other hosts"
	case f.absent && n.from != members:
		return "", ""
	case len(a.untried) > 0:
		return "", fmt.Sprintf("%s could not test %s port %d", strings.Join(a.untried, ", "), strings.ToUpper(p.protocol), p.number)
	}
	return "", fmt.Sprintf("no other member could show that %s port %d is open", strings.ToUpper(p.protocol), p.number)
}

// readRuleset asks nft(8). After an error the rule set may be incomplete.
func (h *Host) readRuleset(ctx context.Context) (ruleset, error) {
	text, err := h.run(ctx, "/usr/sbin/nft", "--json", "list", "ruleset")
	if errors.Is(err, fs.ErrNotExist) {
		return ruleset{}, errors.New("nft is not installed, so the rules were not read")
	}
	if err != nil {
		return ruleset{}, err
	}
	version := "ip"
	legacy := "ip_tables_names"
	if h.cfg.Node.Address.Addr().Is6() {
		version = "ip6"
		legacy = "ip6_tables_names"
	}
	rules, err := parseRuleset(text, version)
	if err == nil && strings.TrimSpace(h.read("proc/thread-self/net/"+legacy)) != "" {
		err = errors.New("rules of the older iptables were not read: `iptables-legacy -S` shows them")
	}
	return rules, err
}
