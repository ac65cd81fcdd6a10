package daemon

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/daemon/internal/poll"

	"go.uber.org/zap"

	"github.com/vipd/vipd/coalesce"
	"github.com/vipd/vipd/config"
)

// watchFile checks every minute whether the configuration file differs from the
// running configuration. Otherwise an unapplied change would go unnoticed until
// the next restart, when a mistake in it would stop vipd from starting.
func (h *host) watchFile(ctx context.Context) error {
	for poll.Sleep(ctx, coalesce.Wait(time.Minute)) {
		settings := h.cfg.settings()
		pending := pendingText(settings, h.readFile)
		if settings == h.cfg.settings() && h.pending.Set(pending) && pending != "" {
			h.cfg.Log.Warn("the configuration file differs from the running configuration", zap.String("reason", pending))
		}
	}
	return nil
}

func pendingText(now *config.Config, read func() (*config.Config, error)) string {
	next, err := read()
	if err != nil {
		return now.File + " has mistakes, and vipd could not start again with it: `vipd check` shows them"
	}
	var keys []string
	for _, c := range config.Difference(now, next) {
		keys = append(keys, c.Key)
	}
	if len(keys) == 0 {
		return ""
	}
	return fmt.Sprintf("%s has changes that are not applied yet: %s; `vipd reload` applies them, or says what to do", now.File, strings.Join(keys, ", "))
}
