package daemon

import (
	"context"
	"os"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/daemon/leftover"
	"github.com/vipd/vipd/internal/services/systemd"
)

// HasLeftService reports whether the last daemon in the systemd unit of this process has ended without stopping its
// service.
func HasLeftService() bool {
	_, err := os.Stat(leftover.Path(leftover.Unit()))
	return err == nil
}

// StopLeftService stops that service, unless another daemon takes over within a few seconds.
func StopLeftService(ctx context.Context, log *zap.Logger) error {
	unit := leftover.Unit()
	return leftover.Stop(ctx, leftover.Path(unit), unit, systemd.Bus{}, log)
}
