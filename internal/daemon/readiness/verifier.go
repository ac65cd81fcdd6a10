package readiness

import (
	"context"
	"net"
	"net/netip"
	"slices"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// Verifier connects a [Monitor] with the groups on this host. The caller sets the fields below it, and calls Open.
type Verifier struct {
	*Monitor
	Cluster     *election.Node        // of the default group
	File        func() *config.Config // of all groups
	Groups      func() []*GroupCheck
	Dial        func(ctx context.Context, address string) (net.Conn, error) // from the node's address
	DialService func(ctx context.Context, address string) (net.Conn, error) // as a client would
	Network     lan.Network
	Outside     *lanwatch.Outside // shared by all groups

	sockets lanwatch.Sockets
}

// Open creates the monitor, with the probes of the machine.
func (v *Verifier) Open(machine []hostreport.Probe) {
	v.sockets.Read = v.Network.Listeners
	v.Monitor = NewMonitor(Config{
		Status: v.Cluster.Outline, Ask: v.Cluster.Ask, Exchange: v.exchangeWith, Parts: v.parts, Changed: v.rank,
		FetchListing: v.fetchChunk, Probes: append(machine, hostreport.Probe{Run: v.obstacles}),
	})
}

func (v *Verifier) obstacles(context.Context) (found []hostreport.Problem) {
	for _, g := range v.Groups() {
		for _, p := range g.All().Obstacles() {
			p.Groups = []string{g.Name}
			found = append(found, p)
		}
	}
	return found
}

func (v *Verifier) parts() map[string]hostreport.Part {
	parts := make(map[string]hostreport.Part)
	for _, g := range v.Groups() {
		var p hostreport.Part
		g.All().Verify(&p)
		parts[g.Name] = p
	}
	return parts
}

// rank tells each group if this host knows that it could not serve it.
func (v *Verifier) rank() {
	k := v.Knowledge(v.Cluster.Status().ID)
	for _, g := range v.Groups() {
		g.Node.Reporter.SetNoService(NoService(g.Node.Status(), g.Name, k))
	}
}

// IsVIP reports whether this host configures ip as a VIP.
func (v *Verifier) IsVIP(ip netip.Addr) bool {
	return slices.ContainsFunc(v.File().Floating(), func(a vip.Address) bool { return a.Prefix.Addr() == ip })
}
