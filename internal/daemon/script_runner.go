package daemon

import (
	"context"
	"sync/atomic"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/supervisor"
	"github.com/vipd/vipd/internal/wait"
)

// keepScriptRunner keeps the script runner running and informed until stop is called, even after ctx is done: the
// STOP hook needs it last.
func keepScriptRunner(ctx context.Context, settings *atomic.Pointer[config.Config]) (stop func()) {
	ctx, stop = context.WithCancel(context.WithoutCancel(ctx))
	go func() {
		for wait.Sleep(ctx, wait.Coalesced(supervisor.ScriptCheckInterval)) {
			if cfg := settings.Load(); cfg != nil {
				cfg.RegisterScripts(ctx)
			}
		}
	}()
	return stop
}
