package daemon

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/readiness"
)

// cloudCheck names the holder check that fails when this host cannot claim. No check in a file can have that name.
const cloudCheck = "cloud claim"

func (g *group) newReconciler() *cloud.Reconciler {
	return cloud.New(cloud.Config{
		Open: g.cfg.Platform.Cloud, View: g.cloudView, Changed: g.node.NextChange, Bound: g.tenures.Next, Log: g.cfg.Log,
		Redact: func(text string) string { return g.redactor()(text) },
		OthersReach: func(term uint64) bool {
			return g.anyStandby(g.node.Status(), func(p readiness.Part) bool { return p.CloudTerm == term })
		},
	})
}

func (g *group) cloudView() cloud.View {
	s := g.node.Status()
	v := cloud.View{Term: s.Term, Member: s.Member && !s.Removed, Reachable: s.Reachable}
	if t := g.tenure(); t.stage >= leased {
		v.Term, v.Serving = t.term, t.stage >= bound
	}
	return v
}

// anyStandby reports whether the readiness report of a running member other than the leader passes test.
func (g *group) anyStandby(s cluster.Status, test func(readiness.Part) bool) bool {
	reports := g.host.verifier.Knowledge(s.ID).Reports
	return slices.ContainsFunc(s.Members, func(m cluster.MemberStatus) bool {
		return m.ID != s.Leader.ID && !m.Stopped && m.Contact <= s.Detect && test(reports[m.ID].Groups[g.name])
	})
}

// setCloud gives the reconciler the active part of the configuration, so that it claims no VIP without a grant.
func (g *group) setCloud(active *config.Config) {
	if active.Cloud == nil || !active.HasVIP() { // a group that leaves the file loses its VIPs first
		g.cloud.Set(nil)
		return
	}
	t := &cloud.Target{Settings: *active.Cloud, Interface: active.Hooks.Interface, Env: func() []string {
		return append(g.checkEnvironment(), "VIPD_NODE="+active.Node.Name)
	}}
	for _, a := range active.VIP.Addresses {
		t.Addresses = append(t.Addresses, a.Prefix.Addr())
	}
	g.cloud.Set(t)
}

// withCloudCheck returns checks, after the holder check for the key cloud if c has that.
func (g *group) withCloudCheck(c *config.Config, checks []health.Check) []health.Check {
	if c.Cloud == nil {
		return checks
	}
	probe := health.Own{What: cloudCheck, Try: func(context.Context) error { return g.cloud.Check() }}
	return append([]health.Check{{Name: cloudCheck, Holder: true, Interval: time.Second, Timeout: time.Minute, Probe: probe}}, checks...)
}

// withCloud adds to the report of a holder whether the provider points at it.
func (g *group) withCloud(h cluster.Holding) cluster.Holding {
	if !h.Held {
		return h
	}
	var err error
	if h.Cloud, err = g.cloud.State(h.Term); err != nil {
		h.CloudError = cluster.Brief(g.redactor()(hint.Text(err)))
	}
	return h
}

// cloudDiagnostics explains the holder's report on any host.
func (g *group) cloudDiagnostics(s cluster.Status) []diag.Diagnostic {
	holder, holds := s.Holder()
	if !holds {
		return nil
	}
	switch h := s.Holding; h.Cloud {
	case cloud.Pending:
		return []diag.Diagnostic{diag.Unconfirmed(holder.Name, h.CloudError)}
	case cloud.Unknown:
		return []diag.Diagnostic{diag.ProviderUnreachable(holder.Name, h.CloudError)}
	case cloud.Repaired:
		return []diag.Diagnostic{diag.Stolen(holder.Name)}
	case "":
		if g.anyStandby(s, func(p readiness.Part) bool { return slices.Contains(p.Settings, readiness.CloudKey) }) {
			return []diag.Diagnostic{diag.HolderLacksCloud(holder.Name)}
		}
	}
	return nil
}

// probeClouds reports the last verification of each group in which this host is a standby. It makes no calls
// itself, since probes repeat faster than rate limits allow.
func (v verifier) probeClouds(context.Context) (found []readiness.Problem) {
	for _, g := range v.host.all() {
		cfg, access := g.cfg.settings(), g.cloud.Access()
		p := readiness.Problem{Groups: []string{g.name}}
		switch name := cfg.Node.Name; {
		case cfg.Cloud == nil, g.node.Lease().Held, access.Known && access.Err == nil:
			continue
		case access.Known:
			p.Diagnostic, p.Effect = diag.NoCloudAccess(name, g.redactor()(hint.Text(access.Err))), readiness.NoService
		default:
			p.Diagnostic, p.Effect = diag.FailoverUnverified(name, name+" has not asked the cloud provider yet"), readiness.Doubt
		}
		found = append(found, p)
	}
	return found
}

// cloudTerm returns [readiness.Part.CloudTerm].
func (g *group) cloudTerm() uint64 {
	if access := g.cloud.Access(); access.Err == nil {
		return access.Term
	}
	return 0
}

func (g *group) cloudFigures() control.CloudCalls {
	n := g.cloud.Counts()
	return control.CloudCalls{Configured: g.cfg.settings().Cloud != nil, Claims: n.Claims, Failures: n.Failures, Thefts: n.Thefts}
}

func (k *kernel) Cloud(t cloud.Target) cloud.Driver { return k.clouds(t) }

func (bareKernel) Cloud(t cloud.Target) cloud.Driver { return cloud.Drivers(context.Background())(t) }
