package hostfacts

import (
	"context"
	"net/netip"
	"slices"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip"
)

// This file has the table of the facts, which the daemon, `vipd check` and `vipd doctor` all run.

// Fact is one kind of problem of a host.
type Fact struct {
	Check string // under which `vipd doctor` reports it; facts may share one
	Why   string // what such a problem leads to
	Find  func(Machine, context.Context) []hostreport.Problem
}

// Facts returns the table.
func Facts() []Fact {
	return []Fact{
		{"configuration", "the holder may lose its peers, and with them the VIP", Machine.widePrefixes},
		{"other programs", "the script was written for keepalived, and no longer does what it is meant to", Machine.Scripts},
		{"services", "the service does not start on a host that does not hold", Machine.servicesThatNeedAVIP},
		{"services", "a switchover or a reboot may not be clean", Machine.unitsBeforeVipd},
		{"networks on lo", "no packet of this host reaches another host in there", Machine.loopbackNetworks},
		{"IPVS", "a standby drops all packets for the VIP, so those connections fail", Machine.realServers},
		{"monitoring", "problems on this host raise no specific alert", Machine.adminEndpoint},
	}
}

// Advice is the effect of a finding that may be intended or harmless, so that only an operator can judge it. The status
// leaves it out, because a warning there lasts and raises an alert. Advice without a code is only for `vipd doctor`.
const Advice hostreport.Effect = "advice"

func advice(d diag.Diagnostic) hostreport.Problem {
	return hostreport.Problem{Diagnostic: d, Effect: Advice}
}

// ofGroup returns a finding that concerns one group.
func ofGroup(group *config.Config, effect hostreport.Effect, d diag.Diagnostic) hostreport.Problem {
	return hostreport.Problem{Diagnostic: d, Effect: effect, Groups: []string{group.Group}}
}

// SelfCheck returns what the status shows of the facts: the first finding of each for each group, without the advice.
func (h Machine) SelfCheck(ctx context.Context) hostreport.SelfCheck {
	h.inDaemon = true
	seen := hostreport.SelfCheck{DropsRouted: h.sourceChecks()}
	for _, fact := range Facts() {
		reported := make(map[string]bool) // by group
		for _, p := range fact.Find(h, ctx) {
			if p.Effect != Advice && !reported[p.Groups[0]] {
				reported[p.Groups[0]] = true
				p.Diagnostic = h.forAllHosts(p)
				seen.Findings = append(seen.Findings, p)
			}
		}
	}
	return seen
}

// forAllHosts words a finding for the status of any member, which must name this host.
func (h Machine) forAllHosts(p hostreport.Problem) diag.Diagnostic {
	d := p.Diagnostic
	if d.Subject != h.name() {
		d.Subject = h.name()
		d.Text = "on " + h.name() + ", " + d.Text
	}
	if p.Effect == hostreport.Doubt {
		return diag.FailoverUnverified(h.name(), d.Text)
	}
	return d
}

func hasVIP(group *config.Config, ip netip.Addr) bool {
	return slices.ContainsFunc(group.VIP.Addresses, func(a vip.Address) bool { return a.Prefix.Addr() == ip })
}
