package daemon

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/daemon/internal/failover"
	"github.com/vipd/vipd/daemon/internal/netcheck"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/readiness"
	"github.com/vipd/vipd/vip"
)

// verifier verifies this host's part in a failover of each group; see package failover.
type verifier struct {
	*failover.Monitor
	host    *host
	devices *fence.Watcher
}

// observations are a group's facts about the network.
type observations struct {
	segments atomic.Pointer[[]readiness.Segment]
	port     netcheck.ServicePort
}

func newVerifier(h *host) verifier {
	v := verifier{host: h, devices: fence.NewWatcher()}
	probes := append(h.cfg.Platform.Probes(h.cfg.settings()), readiness.Probe{Run: v.probeGroups}, readiness.Probe{Run: v.probeClouds})
	v.Monitor = failover.NewMonitor(failover.Config{
		Status: h.node.Outline, Ask: h.node.Ask, Exchange: h.node.ExchangeReadiness, Parts: v.parts, Probes: probes, Changed: v.rank,
	})
	return v
}

// rank tells each group if this host knows that it could not serve it.
func (v verifier) rank() {
	k := v.host.verifier.Knowledge(v.host.node.Status().ID)
	for _, g := range v.host.all() {
		g.node.SetNoService(failover.NoService(g.node.Status(), g.name, k))
	}
}

// probeGroups finds what only this host's status shows, and what may keep it from serving.
func (v verifier) probeGroups(context.Context) (found []readiness.Problem) {
	for _, g := range v.host.all() {
		cfg := g.cfg.settings()
		doubt := func(why string) {
			d := diag.FailoverUnverified(cfg.Node.Name, cfg.Node.Name+" "+why)
			found = append(found, readiness.Problem{Diagnostic: d, Effect: readiness.Doubt, Groups: []string{g.name}})
		}
		if len(cfg.ScriptDiagnostics()) > 0 {
			doubt("runs its scripts in the sandbox, where they may fail")
		}
		if _, relays := g.relay.Target(); cfg.VIP.Relay != nil && !relays && !g.node.Lease().Held {
			doubt("gets no relay packets through")
		}
	}
	return found
}

func (v verifier) parts() map[string]readiness.Part {
	parts := make(map[string]readiness.Part)
	for _, g := range v.host.all() {
		cfg := g.cfg.settings()
		p := readiness.Part{
			Store: storeLink(g.node.Witness.Status()), DiskTrouble: g.node.DiskFails(), Probed: g.probed(),
			Settings: sharedSettings(cfg), Notifies: cfg.Hooks.Notifies(), CloudTerm: g.cloudTerm(), Fencing: v.fencing(g),
		}
		if segments := g.observed.segments.Load(); segments != nil {
			p.Segments = *segments
		}
		p.Items, p.Warnings = strings.Fields(itemNames(cfg)), g.unitDiagnostics()
		p.Resources = g.agents.Unstopped()
		p.Port, p.Passes = g.observed.port.Result()
		for _, c := range cfg.Checks {
			if c.Exclusive {
				p.Exclusive = append(p.Exclusive, c.Name)
			}
		}
		parts[g.name] = p
	}
	return parts
}

func storeLink(w cluster.WitnessStatus) *readiness.Link {
	switch {
	case w.Lost:
		return &readiness.Link{Failure: "its object is lost"}
	case w.Trouble != "":
		return &readiness.Link{Failure: "requests to the store fail"}
	case w.ID == "" || w.Contact < 0:
		return nil
	}
	return new(readiness.Link)
}

// sharedSettings names the keys of cfg without which a successor would not do what this host does.
func sharedSettings(cfg *config.Config) (keys []string) {
	if hasFenceDevice(cfg) {
		keys = append(keys, readiness.FenceKey)
	}
	if cfg.Watchdog.Device != "" {
		keys = append(keys, readiness.WatchdogKey)
	}
	if cfg.VIP.Relay != nil {
		keys = append(keys, "relay")
	}
	if cfg.Cloud != nil {
		keys = append(keys, readiness.CloudKey)
	}
	if len(cfg.Services) > 0 {
		keys = append(keys, readiness.ServicesKey)
	}
	return keys
}

// probeSilence is longer than the usual interval of a load balancer's probes.
const probeSilence = 2 * time.Minute

// probed says whether a load balancer probes this host.
func (g *group) probed() readiness.Evidence {
	if _, interval, _ := g.cfg.Probers.Rhythm(); interval > 0 {
		return readiness.Yes
	}
	if last := g.cfg.Probers.Last(); time.Since(g.cfg.Started) > probeSilence && (len(last) == 0 || time.Since(last[0].Last) > probeSilence) {
		return readiness.No
	}
	return ""
}

// IsVIP implements [election.Verifier].
func (v verifier) IsVIP(ip netip.Addr) bool {
	return slices.ContainsFunc(v.host.cfg.settings().Floating(), func(a vip.Address) bool { return a.Prefix.Addr() == ip })
}

// Connect implements [election.Verifier].
func (v verifier) Connect(ctx context.Context, to []netip.AddrPort) []readiness.Outcome {
	return readiness.Connect(ctx, func(ctx context.Context, address string) (net.Conn, error) {
		if v.IsVIP(netip.MustParseAddrPort(address).Addr()) {
			return v.host.cfg.Platform.DialService(ctx, address) // the node IP may be in another network or family
		}
		return v.host.cfg.Dial(ctx, address)
	}, to)
}

// watchServicePort tests the service's port on the other hosts.
func (g *group) watchServicePort(ctx context.Context) error {
	g.observed.port.Run(ctx, netcheck.PortConfig{
		Service: func() string { return g.cfg.settings().ExplicitDrillProbe() },
		Status:  g.node.Status, Connect: g.host.verifier.Connect, Responds: g.node.Responds,
	})
	return nil
}

// addReadiness completes a status with the failover readiness and the end-to-end check.
func (g *group) addReadiness(status *control.Status, s cluster.Status) {
	status.Diagnostics = append(status.Diagnostics, g.unreachable(s)...)
	if !s.Member || s.Removed {
		return
	}
	v := failover.Assess(s, g.name, g.host.verifier.Knowledge(s.ID))
	status.Diagnostics = append(status.Diagnostics, v.Warnings...)
	if !slices.ContainsFunc(s.Members, func(m cluster.MemberStatus) bool { return len(m.Addresses) > 0 || m.NoAddress }) {
		return // nothing could fail over, as when all VIPs are in named groups
	}
	status.Failover = &control.Failover{State: string(v.State), Successor: v.Successor, Reasons: v.Reasons}
	if v.Reasons == nil {
		status.Failover.Reasons = []control.Diagnostic{}
	}
	for i := range status.Failover.Reasons {
		g.redactor().texts(&status.Failover.Reasons[i].Text)
	}
}

// unreachable returns a diagnostic for each standby whose end-to-end check fails.
func (g *group) unreachable(s cluster.Status) []diag.Diagnostic {
	k := g.host.verifier.Knowledge(s.ID)
	return netcheck.Unreachable(s, func(id string) []readiness.Segment { return k.Reports[id].Groups[g.name].Segments })
}

// TestPorts implements [control.PortTester].
func (a api) TestPorts(ctx context.Context, t control.PortTest) ([]control.PortResult, error) {
	for _, target := range t.Targets {
		if ip := target.Addr(); ip != a.cfg.settings().Node.Address.Addr() && !a.host.verifier.IsVIP(ip) {
			return nil, control.UsageError("name node.address or a VIP", "%s is not an address of this host", ip)
		}
	}
	s := a.host.node.Ask(ctx)
	peers := slices.DeleteFunc(s.Hosts(), func(m cluster.MemberStatus) bool { return m.ID == s.ID })
	results := make([]control.PortResult, len(peers))
	ctx, cancel := context.WithTimeout(ctx, readiness.Timeout+2*time.Second)
	defer cancel()
	var asking sync.WaitGroup
	for i, m := range peers {
		results[i] = control.PortResult{Member: m.Name, Outcomes: make([]string, len(t.Targets))}
		if m.Contact > s.Detect {
			results[i].Error = "it is unreachable"
			continue
		}
		asking.Go(func() {
			outcomes, err := a.host.node.ConnectFrom(ctx, m.ID, t.Targets)
			if err != nil {
				results[i].Error = err.Error()
			}
			for j := range min(len(outcomes), len(t.Targets)) {
				results[i].Outcomes[j] = string(outcomes[j])
			}
		})
	}
	asking.Wait()
	return results, nil
}
