package daemon

import (
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/daemon/placement"
	"github.com/vipd/vipd/vip"
)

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
