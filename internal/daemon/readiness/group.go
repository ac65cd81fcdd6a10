package readiness

import (
	"context"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/agent/successor"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip"
)

// Network is the part of the VIPs' network that the end-to-end check uses; see [lanwatch.Network].
type Network interface {
	Config() vip.Config
	Stations() ([]vip.Station, error)
	InSubnet(vip.Address) bool
	OwnSubnet(a vip.Address, isVIP func(netip.Addr) bool) bool
	Neighbours(link string) ([]string, error)
	Resolve(some []vip.Address, enough func([]vip.Owner) bool) ([]vip.Owner, error)
}

// GroupCheck is one group as a [Verifier] sees it. All exported fields are required.
type GroupCheck struct {
	Verifier  *Verifier
	Name      string
	Node      *election.Node
	Settings  func() *config.Config
	All       func() feature.List // the group's features
	Network   Network
	UnitPorts func() []uint16 // on which the group's units listen at a VIP
	Serves    func() bool     // this host holds, and has started the service
	IsCutOff  func() bool     // this host knows that it has lost the clients' network
	// SetUnreachable says on the holder whether the test of the port shows that clients are not served.
	SetUnreachable func(bool)
	Pace           *lanwatch.Queues
	Log            *zap.Logger

	segments atomic.Pointer[[]hostreport.Segment]
	ports    lanwatch.ServicePorts
	listing  ownListing
}

// Features returns the tests of the network, and the verdict.
func (g *GroupCheck) Features() feature.List {
	return feature.List{
		{Name: "end-to-end check", Run: g.runEndToEnd, Diagnose: g.unreachable, Measure: func(s cluster.Status, scrape *control.Scrape) {
			isOther := func(d diag.Diagnostic) bool { return d.Code != diag.CodeVIPUnreachable }
			scrape.UnreachableFrom = len(slices.DeleteFunc(g.unreachable(s), isOther))
		}},
		{Name: "service ports", Run: g.watchServicePorts},
		{Name: "comparison", Diagnose: g.diagnoseConfig},
		{Name: "readiness", Describe: g.addReadiness, Verify: g.verify},
	}
}

func (g *GroupCheck) verify(p *hostreport.Part) {
	cfg := g.Settings()
	p.Store = storeLink(g.Node.Witness.Status())
	p.DiskTrouble = g.Node.DiskFails()
	p.DiskHangs, p.WriteTime = diskState(g.Node)
	p.Settings = sharedSettings(cfg)
	p.Segments = g.lastSegments()
	id, listing := g.listing.get(cfg, g.Verifier.Cluster.Outline().Hosts(), g.Verifier.IsVIP)
	g.Verifier.offer(id, listing)
	p.Listing = id
	p.SetPortResults(g.ports.Results())
	for _, c := range cfg.Checks {
		if c.Exclusive {
			p.Exclusive = append(p.Exclusive, c.Name)
		}
	}
}

func (g *GroupCheck) lastSegments() []hostreport.Segment {
	if segments := g.segments.Load(); segments != nil {
		return *segments
	}
	return nil
}

func storeLink(w cluster.WitnessStatus) *hostreport.Link {
	switch {
	case w.Lost:
		return &hostreport.Link{Failure: "its object is lost"}
	case w.Trouble != "":
		return &hostreport.Link{Failure: "requests to the store fail"}
	case w.ID == "" || w.Contact < 0:
		return nil
	}
	return new(hostreport.Link)
}

// sharedSettings is [hostreport.Part.Settings].
func sharedSettings(cfg *config.Config) (keys []string) {
	if feature.HasFenceDevice(cfg) {
		keys = append(keys, hostreport.FenceKey)
	}
	if cfg.Watchdog.Device != "" {
		keys = append(keys, hostreport.WatchdogKey)
	}
	if cfg.VIP.Relay != nil {
		keys = append(keys, "relay")
	}
	if cfg.Cloud != nil {
		keys = append(keys, hostreport.CloudKey)
	}
	if len(cfg.Services) > 0 {
		keys = append(keys, hostreport.ServicesKey)
	}
	return keys
}

// addReadiness completes a status with the failover readiness.
func (g *GroupCheck) addReadiness(s cluster.Status, status *control.Status) {
	if !s.Member || s.Removed {
		return
	}
	v := Assess(s, g.Name, g.Verifier.Knowledge(s.ID))
	status.Diagnostics = append(status.Diagnostics, v.Warnings...)
	if !slices.ContainsFunc(s.Members, func(m cluster.MemberStatus) bool { return len(m.Addresses) > 0 || m.NoAddress }) {
		return // nothing could fail over, as when all VIPs are in named groups
	}
	status.Failover = &control.Failover{State: string(v.State), Successor: v.Successor, Reasons: v.Reasons, Condition: successor.Condition(s)}
	if s.PairMode() == pair.Available && config.IsUnchecked(g.Settings()) {
		status.Failover.Condition = "as soon as " + s.Leader.Name + " is silent; whether it still has the VIP is unchecked"
	}
	status.Failover.UntestedPort = v.UntestedPort
	status.Failover.NoPort = v.NoPort
	status.VIP.Ports = g.LastPorts()
	g.addOutlook(s, status.Failover)
	if v.Reasons == nil {
		status.Failover.Reasons = []control.Diagnostic{}
	}
	for i := range status.Failover.Reasons {
		control.Redactor(g.Settings().Redact()).Texts(&status.Failover.Reasons[i].Text)
	}
}

// Foresee is the function [Foresee] with what this host knows now.
func (g *GroupCheck) Foresee(s cluster.Status) (successor.Prediction, []diag.Diagnostic) {
	return Foresee(s, g.Name, g.Verifier.Knowledge(s.ID))
}

// unreachable returns a diagnostic for each standby whose end-to-end check or test of the port fails.
func (g *GroupCheck) unreachable(s cluster.Status) []diag.Diagnostic {
	k := g.Verifier.Knowledge(s.ID)
	segments := func(id string) []hostreport.Segment { return k.Reports[id].Groups[g.Name].Segments }
	return diag.Sorted(append(lanwatch.Unreachable(s, segments), newView(s, g.Name, k).unreachablePorts()...))
}

// runEndToEnd checks the holder's VIPs while this host is a standby.
func (g *GroupCheck) runEndToEnd(ctx context.Context) error {
	k := g.Network
	check := lanwatch.Reach{
		Targets: func() ([]vip.Address, string) {
			if cfg := g.Settings(); cfg.VIP.Announce {
				return k.Config().Addresses, cfg.DrillProbe
			}
			return nil, ""
		},
		Status: g.Node.Outline, Ask: g.Node.Ask, Report: g.Node.Reporter.SetReach, Outside: g.Verifier.Outside, Log: g.Log,
		IsCutOff: g.IsCutOff,
		Segments: func(s []hostreport.Segment) { g.segments.Store(&s) },
		Network: lanwatch.Network{
			Stations: k.Stations, InSubnet: k.InSubnet, Neighbours: k.Neighbours,
			Resolve: func(some []vip.Address, enough func([]vip.Owner) bool) ([]vip.Owner, error) {
				return g.Pace.Ask(ctx, some, false, func(part []vip.Address) ([]vip.Owner, error) { return k.Resolve(part, enough) })
			},
			MissesGateway: func(a vip.Address) bool {
				return lanwatch.MissesGateway(g.Verifier.Network, a, g.Verifier.IsVIP)
			},
			OwnSubnet: func(a vip.Address) bool { return k.OwnSubnet(a, g.Verifier.IsVIP) },
		},
	}
	return check.Run(ctx)
}

// addOutlook completes a ready failover with the successor's last run, and with what it would wait for.
func (g *GroupCheck) addOutlook(s cluster.Status, f *control.Failover) {
	if f.State != control.FailoverReady {
		return
	}
	var runs []successor.Run
	for _, r := range g.Node.Tenures.Ledger().Runs {
		runs = append(runs, successor.Run{Host: r.Host, Term: r.Term, Began: r.Began, Ended: r.Ended})
	}
	f.LastRun = (*control.LastRun)(successor.LastRunOf(f.Successor, runs, s.History))
	log, _ := g.Verifier.Cluster.Dirty()
	facts := successor.Facts{Status: s, Group: g.Name, Reports: g.Verifier.Knowledge(s.ID).Reports}
	waits := facts.Waits(f.Successor, log.Records())
	add := func(cause string, wait time.Duration) {
		if wait > 0 {
			f.Waits = append(f.Waits, control.FailoverWait{Cause: cause, Time: control.Millis(wait)})
		}
	}
	add(control.WaitFenceTurn, waits.FenceTurn)
	add(control.WaitWatchdog, waits.Watchdog)
	add(control.WaitStop, waits.Stop)
}
