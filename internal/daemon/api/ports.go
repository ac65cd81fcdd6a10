package api

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hostreport"
)

// TestPorts handles [control.PostTestPorts].
func (g *GroupServer) TestPorts(ctx context.Context, t control.PortTest) ([]control.PortResult, error) {
	for _, target := range t.Targets {
		if ip := target.Addr(); ip != g.Settings().Node.Address.Addr() && !g.IsVIP(ip) {
			return nil, control.UsageError("name node.address or a VIP", "%s is not an address of this host", ip)
		}
	}
	s := g.Cluster.Ask(ctx)
	peers := slices.DeleteFunc(s.Hosts(), func(m cluster.MemberStatus) bool { return m.ID == s.ID })
	results := make([]control.PortResult, len(peers))
	ctx, cancel := context.WithTimeout(ctx, hostreport.Timeout+2*time.Second)
	defer cancel()
	var asking sync.WaitGroup
	for i, m := range peers {
		results[i] = control.PortResult{Member: m.Name, Outcomes: make([]string, len(t.Targets))}
		if m.Contact > s.Detect {
			results[i].Error = "it is unreachable"
			continue
		}
		asking.Go(func() {
			outcomes, err := g.Readiness.Verifier.ConnectFrom(ctx, m.ID, t.Targets)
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
