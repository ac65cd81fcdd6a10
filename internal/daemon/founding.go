package daemon

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/daemon/placement"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/serviceport"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/systemd"
	"github.com/vipd/vipd/vip"
)

// checkBeforeInit returns why `vipd init` would create a second cluster for a VIP. If it would not, this host objects
// to other hosts' `vipd init` for as long as its own first lease skips the duplicate check.
func (h *host) checkBeforeInit() error {
	cfg := h.cfg.settings()
	ctx, cancel := context.WithTimeout(context.Background(), placement.VouchedFor(cfg.Detect))
	go func() {
		defer cancel()
		select {
		case <-h.main.ending:
		case <-ctx.Done():
		}
	}()

	var contested, owned error
	parts := cfg.All()
	served := make([]error, len(parts))
	var asking sync.WaitGroup
	asking.Go(func() { contested = h.contest(ctx, cfg) })
	if slices.ContainsFunc(parts, func(part *config.Config) bool { return part.VIP.AnnounceRate > 0 }) {
		asking.Wait() // bids and probes together would exceed that rate
	}
	asking.Go(func() { owned = h.checkNoOtherOwner() })
	for i, part := range parts {
		asking.Go(func() {
			if at := h.Network.Served(ctx, part.VIP, likelyPorts(part)); at.IsValid() {
				served[i] = diag.SetupVIPServed(at).Err()
			}
		})
	}
	asking.Wait()
	err := cmp.Or(owned, cmp.Or(served...), contested)
	if err != nil {
		cancel()
	}
	return err
}

// contest returns an error if another host goes first with a VIP of any group.
func (h *host) contest(ctx context.Context, cfg *config.Config) error {
	var groups []vip.Config
	for _, part := range cfg.All() {
		groups = append(groups, part.VIP)
	}
	rivals, err := h.Network.Contest(ctx, groups, cfg.Node.Address.Addr())
	if err != nil {
		h.cfg.Log.Warn("cannot check whether another host creates a cluster", zap.Error(err))
	}
	return lanwatch.RivalError(rivals)
}

// likelyPorts returns the TCP ports of a group's service, which does not run yet. It guesses only those of a web server,
// and not for another service: a load balancer may give the VIP's other ports to other backends.
func likelyPorts(part *config.Config) []uint16 {
	ports := serviceport.Named(part)
	hasWebServer := slices.ContainsFunc(part.Services, func(item services.Service) bool { return systemd.IsWebServer(item.Unit) })
	if hasWebServer || (len(ports) == 0 && len(part.Services) == 0) {
		ports = append(ports, 80, 443)
	}
	return ports
}

// checkNoOtherOwner returns an error that names the other machines that answer for an address of any group. It
// is for a host without a cluster, where no named group runs yet.
func (h *host) checkNoOtherOwner() error {
	var named []vip.Config
	for _, part := range h.cfg.settings().Groups {
		named = append(named, part.VIP)
	}
	own, ownErr := h.main.cfg.Segment.Owners(vip.Questions)
	others, err := h.duplicates.Find(named)
	if err := errors.Join(ownErr, err); err != nil {
		h.cfg.Log.Warn("cannot check for duplicate addresses", zap.Error(err))
	}
	return lanwatch.InUseError(slices.Concat(own, others))
}

// mayBootstrap is checkNoOtherOwner for the automatic bootstrap, which asks again and again.
func (h *host) mayBootstrap() error { return h.sighting.Note(h.checkNoOtherOwner()) }

// vouches reports, once for each group, whether `vipd init` has just checked for other owners or was told not to.
func (h *host) vouches(group string) bool {
	until, ok := h.vouched.LoadAndDelete(group)
	return ok && time.Now().Before(until.(time.Time)) //nolint:forcetypeassert // nothing else is stored
}

// vouch spares the first lease of each group the probe.
func (h *host) vouch() {
	for _, part := range h.cfg.settings().All() {
		h.vouched.Store(part.Group, time.Now().Add(placement.VouchedFor(part.Detect)))
	}
}
