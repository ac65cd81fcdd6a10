// Package cloudclaim connects a group with the reconciler of the key cloud.
package cloudclaim

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/placement"
	"github.com/vipd/vipd/internal/daemon/readiness"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/hostreport"
)

// Config holds the dependencies of a [Claimer]. All fields are required.
type Config struct {
	Name        string
	Node        *election.Node
	Settings    func() *config.Config
	Open        cloud.Opener
	Tenure      func() placement.Tenure
	NextTenure  func() <-chan struct{}
	Knowledge   func(self string) readiness.Knowledge
	Environment func() []string // for a script
	Updated     func()          // the result of [Claimer.IsPending] may have changed
	Log         *zap.Logger
}

// Claimer points the provider at this host while it holds the group's VIPs.
type Claimer struct {
	Config
	Reconciler *cloud.Reconciler
}

// New returns a group that claims nothing until its feature runs.
func New(c Config) *Claimer {
	g := &Claimer{Config: c}
	g.Reconciler = cloud.New(cloud.Config{
		Open: c.Open, View: g.cloudView, Changed: c.Node.NextChange, Bound: c.NextTenure, Log: c.Log, Redact: g.redact,
		Updated: c.Updated,
		OthersReach: func(term uint64) bool {
			return g.anyStandby(g.Node.Status(), func(p hostreport.Part) bool { return p.CloudTerm == term })
		},
	})
	g.setCloud(nil, c.Settings())
	return g
}

func (g *Claimer) redact(text string) string { return g.Settings().Redact()(text) }

// Feature returns the reconciler and its reports.
func (g *Claimer) Feature() feature.Feature {
	return feature.Feature{
		Name: "cloud", Run: g.Reconciler.Run, Configure: g.setCloud, Checks: g.checks,
		Diagnose: g.cloudDiagnostics, Measure: g.measure, Verify: g.verify, Obstacles: g.obstacles,
	}
}

// cloudCheck names the holder check that fails when this host cannot claim. No check in a file can have that name.
const cloudCheck = "cloud claim"

func (g *Claimer) cloudView() cloud.View {
	s := g.Node.Status()
	v := cloud.View{Term: s.Term, Member: s.Member && !s.Removed, Reachable: s.Reachable}
	if t := g.Tenure(); t.Stage >= placement.Leased {
		v.Term = t.Term
		v.Serving = t.Stage >= placement.Bound
	}
	return v
}

// anyStandby reports whether the readiness report of a running member other than the leader passes test.
func (g *Claimer) anyStandby(s cluster.Status, test func(hostreport.Part) bool) bool {
	reports := g.Knowledge(s.ID).Reports
	return slices.ContainsFunc(s.Members, func(m cluster.MemberStatus) bool {
		return m.ID != s.Leader.ID && !m.Stopped && m.Contact <= s.Detect && test(reports[m.ID].Groups[g.Name])
	})
}

// setCloud gives the reconciler the active part of the configuration, so that it claims no VIP without a grant.
func (g *Claimer) setCloud(_, active *config.Config) {
	if active.Cloud == nil || !active.HasVIP() { // a group that leaves the file loses its VIPs first
		g.Reconciler.Set(nil)
		g.Updated()
		return
	}
	t := &cloud.Target{Settings: *active.Cloud, Interface: active.Hooks.Interface, Env: func() []string {
		return append(g.Environment(), "VIPD_NODE="+active.Node.Name)
	}}
	for _, a := range active.VIP.Addresses {
		t.Addresses = append(t.Addresses, a.Prefix.Addr())
	}
	g.Reconciler.Set(t)
}

// IsPending reports whether the provider has yet to confirm this host, which holds in that term.
func (g *Claimer) IsPending(term uint64) bool {
	state, _ := g.Reconciler.State(term) // the status has the error
	return state == cloud.Pending
}

// Complete adds to the report of a holder whether the provider points at it.
func (g *Claimer) Complete(h cluster.Holding) cluster.Holding {
	if !h.Held {
		return h
	}
	var err error
	if h.Cloud, err = g.Reconciler.State(h.Term); err != nil {
		h.CloudError = cluster.Brief(g.redact(hint.Text(err)))
	}
	return h
}

// cloudDiagnostics explains the holder's report on any host.
func (g *Claimer) cloudDiagnostics(s cluster.Status) []diag.Diagnostic {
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
		if g.anyStandby(s, func(p hostreport.Part) bool { return slices.Contains(p.Settings, hostreport.CloudKey) }) {
			return []diag.Diagnostic{diag.HolderLacksCloud(holder.Name)}
		}
	}
	return nil
}

// checks returns the holder check for the key cloud if c has that.
func (g *Claimer) checks(c *config.Config) []health.Check {
	if c.Cloud == nil {
		return nil
	}
	own := health.Own{What: cloudCheck, Try: func(context.Context) error { return g.Reconciler.Check() }}
	return []health.Check{{Name: cloudCheck, Holder: true, Interval: time.Second, Timeout: time.Minute, Probe: own}}
}

// obstacles reports a standby's last verification. It makes no calls itself, since it is asked more often than rate
// limits allow.
func (g *Claimer) obstacles() []hostreport.Problem {
	c := g.Settings()
	access := g.Reconciler.Access()
	switch {
	case c.Cloud == nil, g.Node.Lease().Held, access.Known && access.Err == nil:
		return nil
	case access.Known:
		return []hostreport.Problem{{Diagnostic: diag.NoCloudAccess(c.Node.Name, g.redact(hint.Text(access.Err))), Effect: hostreport.NoService}}
	default:
		return feature.Doubt(c.Node.Name, "has not asked the cloud provider yet")
	}
}

func (g *Claimer) verify(p *hostreport.Part) {
	if access := g.Reconciler.Access(); access.Err == nil {
		p.CloudTerm = access.Term
	}
}

func (g *Claimer) measure(_ cluster.Status, s *control.Scrape) {
	if g.Settings().Cloud != nil {
		s.Figures.Cloud = new(g.Reconciler.Counts())
	}
}
