package daemon

import (
	"context"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/daemon/internal/preflight"
)

// Try runs preflight checks: it returns why a daemon with this configuration
// could not run on this host or, when run as root, could not hold the VIPs. It
// changes nothing.
func Try(ctx context.Context, cfg *config.Config) error { return preflight.Try(ctx, cfg) }
