package takeover

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/daemon/internal/conf"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/pair"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

const (
	// probeTime is how long one probe waits for answers.
	probeTime = 100 * time.Millisecond
	// auditInterval is how often a host with a peer tests what its takeover would need.
	auditInterval = 10 * time.Second
	// gatewayMisses is how many probes of the gateway in a row rule out packet loss.
	gatewayMisses = 5
)

// probe asks once for the VIPs of the groups that this host does not hold. It takes probeTime even if it cannot ask,
// so that a process that was stalled hears from its peer first.
func (h *Host) probe(ctx context.Context) []vip.Owner {
	groups := h.Groups()
	found, failures := make([][]vip.Owner, len(groups)), make([]error, len(groups))
	var probes sync.WaitGroup
	for i, g := range groups {
		if c := g.Active().VIP; len(c.Addresses) > 0 && c.Announce && !c.NoDuplicateCheck && !g.Holds() {
			probes.Go(func() { found[i], failures[i] = g.Owners(c.Addresses) })
		}
	}
	wait.Sleep(ctx, probeTime)
	probes.Wait()
	err := cmp.Or(failures...)
	if known := h.probeFails.Swap(err != nil); err != nil && !known { // a host that cannot ask must not keep the service down
		h.Log.Warn("cannot check for duplicate addresses", zap.Error(err))
	}
	return slices.Concat(found...)
}

// askGateway returns nil if the gateway answers one of some probes.
func (h *Host) askGateway(ctx context.Context, probes int) (err error) {
	for ; probes > 0 && h.Gateway != nil; probes-- {
		if err = h.Gateway(ctx); err == nil {
			break
		}
	}
	return err
}

// watchGateway makes a host without its peer give up the VIPs if it is the one that is cut off (Rule "lapse").
func (h *Host) watchGateway(ctx context.Context) {
	err := h.askGateway(ctx, 1)
	if h.misses++; err == nil {
		h.misses = 0
	}
	if silent, _ := h.Votes.Silence(); h.misses >= gatewayMisses && silent >= h.Detect() {
		h.Log.Warn("this host reaches neither the other host nor its gateway, and stops holding", zap.Error(err))
		h.Votes.Suspend()
	}
}

// audit finds out beforehand what would keep this host from taking over, or make that less safe.
func (h *Host) audit(ctx context.Context) {
	if time.Since(h.audited) < auditInterval {
		return
	}
	h.audited = time.Now()
	var doubts []diag.Diagnostic
	s, name := h.Votes.Status(), h.File().Node.Name
	if s.Mode == pair.Fence || s.Mode == pair.Available {
		if err := conf.CheckPair(s.Mode, h.File()); err != nil {
			doubts = append(doubts, diag.CannotTakeOver(name, err.Error(), hint.Of(err)))
		} else if err := h.askGateway(ctx, gatewayMisses); err != nil {
			doubts = append(doubts, diag.CannotTakeOver(name, err.Error(), "see `ip route` and `ip neigh` there"))
		}
	}
	if s.Mode == pair.Available && slices.ContainsFunc(h.Groups(), isUnchecked) {
		doubts = append(doubts, diag.PairWithoutCheck(name))
	}
	h.doubts.Store(&doubts)
}

// isUnchecked reports whether no probe can tell that the peer holds a group.
func isUnchecked(g *Group) bool {
	cfg := g.Active()
	if !cfg.HasVIP() {
		return false
	}
	stations, err := g.Stations()
	return !cfg.VIP.Announce || cfg.VIP.NoDuplicateCheck || err == nil && len(stations) == 0
}
