package reload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/hint"
)

// refuseFailingHolderChecks returns an error for each new or changed holder check that fails against a service which is
// up on this host. Such a check would stop the service here, and then on each other host in turn.
func (h *Reloader) refuseFailingHolderChecks(ctx context.Context, file *config.Config) (refusal error) {
	for _, g := range h.Groups() {
		next := file.In(g.Name)
		for _, check := range next.Checks {
			_, isKnown := g.resultOf(check)
			_, isScript := check.Probe.(health.Script) // a validation runs none
			if !check.Holder || isKnown || isScript || !g.servesAsAfter(next) {
				continue
			}
			if err := h.TryProbe(ctx, check.Probe); err != nil && !errors.Is(err, errors.ErrUnsupported) {
				text := fmt.Sprintf("the holder check %s fails against the running service, so it would move the VIP: %v", check.Name, err)
				refusal = errors.Join(refusal, hint.New(text, "correct the check, or change the service first"))
			}
		}
	}
	return refusal
}

// servesAsAfter reports whether the service is up on this host, and next neither starts anything nor adds a VIP.
func (g *Target) servesAsAfter(next *config.Config) bool {
	now := g.Current.Load()
	holding := g.VIPs.Agent.State().Holding(time.Now())
	isUp := holding.Held && holding.Failure == "" && holding.Starting == 0
	isSame := slices.EqualFunc(now.Services, next.Services, config.Service.Same) && len(addressesOnlyIn(next, now)) == 0
	return isUp && isSame && !getsHooks(now, next)
}
