package reload

import (
	"context"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/wait"
)

// watchFile checks every minute whether the configuration file differs from the
// running configuration. Otherwise an unapplied change would go unnoticed until
// the next restart, when a mistake in it would stop vipd from starting.
func (h *Reloader) watchFile(ctx context.Context) error {
	for wait.Sleep(ctx, wait.Coalesced(time.Minute)) {
		settings := h.File()
		if pending := pendingChanges(settings, h.ReadFile); settings == h.File() {
			h.pending.Store(pending)
		}
	}
	return nil
}

// pendingChanges says how the file differs from the running configuration, or returns nil.
func pendingChanges(now *config.Config, read func() (*config.Config, error)) *diag.Diagnostic {
	next, err := read()
	if err != nil {
		return new(diag.ConfigInvalid(now.File))
	}
	var keys []string
	for _, c := range config.Difference(now, next) {
		keys = append(keys, c.Key)
	}
	if len(keys) == 0 {
		return nil
	}
	return new(diag.ConfigPending(now.File, keys))
}

func (h *Reloader) pendingDiagnostics(cluster.Status) []diag.Diagnostic {
	if d := h.pending.Load(); d != nil {
		return []diag.Diagnostic{*d}
	}
	return nil
}
