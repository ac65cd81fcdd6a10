package readycheck

import (
	"context"
	"net"
	"net/netip"
	"slices"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/daemon/internal/netcheck"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/internal/lan"
	"github.com/vipd/vipd/internal/readiness"
	"github.com/vipd/vipd/vip"
)

// Verifier connects a [Monitor] with the groups on this host. The caller sets the fields below it, and calls Open.
type Verifier struct {
	*Monitor
	Cluster     *election.Node        // of the default group
	File        func() *config.Config // of all groups
	Groups      func() []*Group
	Dial        func(ctx context.Context, address string) (net.Conn, error) // from the node's address
	DialService func(ctx context.Context, address string) (net.Conn, error) // as a client would
	Network     lan.Network
	Outside     *netcheck.Outside // shared by all groups

	sockets netcheck.Sockets
}

// Open creates the monitor, with the probes of the machine.
func (v *Verifier) Open(machine []readiness.Probe) {
	v.sockets.Read = v.Network.Listeners
	v.Monitor = NewMonitor(Config{
		Status: v.Cluster.Outline, Ask: v.Cluster.Ask, Exchange: v.Cluster.ExchangeReadiness, Parts: v.parts, Changed: v.rank,
		FetchListing: v.Cluster.FetchListing, Probes: append(machine, readiness.Probe{Run: v.obstacles}),
	})
}

func (v *Verifier) obstacles(context.Context) (found []readiness.Problem) {
	for _, g := range v.Groups() {
		for _, p := range g.All().Obstacles() {
			p.Groups = []string{g.Name}
			found = append(found, p)
		}
	}
	return found
}

func (v *Verifier) parts() map[string]readiness.Part {
	parts := make(map[string]readiness.Part)
	for _, g := range v.Groups() {
		var p readiness.Part
		g.All().Verify(&p)
		parts[g.Name] = p
	}
	return parts
}

// rank tells each group if this host knows that it could not serve it.
func (v *Verifier) rank() {
	k := v.Knowledge(v.Cluster.Status().ID)
	for _, g := range v.Groups() {
		g.Node.SetNoService(NoService(g.Node.Status(), g.Name, k))
	}
}

// IsVIP implements [election.Verifier].
func (v *Verifier) IsVIP(ip netip.Addr) bool {
	return slices.ContainsFunc(v.File().Floating(), func(a vip.Address) bool { return a.Prefix.Addr() == ip })
}

// Connect implements [election.Verifier].
func (v *Verifier) Connect(ctx context.Context, to []netip.AddrPort) []readiness.Outcome {
	return readiness.Connect(ctx, func(ctx context.Context, address string) (net.Conn, error) {
		if v.IsVIP(netip.MustParseAddrPort(address).Addr()) {
			return v.DialService(ctx, address) // the node IP may be in another network or family
		}
		return v.Dial(ctx, address)
	}, to)
}
