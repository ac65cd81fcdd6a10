package simulate

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/wait"
)

// promotionsInOvertime returns a set-up with the default timeout, whose script for MASTER hangs while isSlow is set.
func promotionsInOvertime(isSlow, killed *atomic.Bool) func(*host) {
	return rewiring(func(d *vipd, cfg *daemon.Config) {
		scripts := d.settings.Load().Hooks
		scripts.Overtime = true
		cfg.Services.Hooks.Set(scripts)
		cfg.Services.Hooks.RunInstead(func(ctx context.Context, e hooks.Event) error {
			err := d.execute(ctx, e)
			if e.State == string(agent.Master) && isSlow.Load() && !wait.Sleep(ctx, time.Hour) {
				killed.Store(true)
				return context.Cause(ctx)
			}
			return err
		})
	})
}

func TestSlowPromotionGoesOnUntilTheHolderHasToHandOver(t *testing.T) {
	var isSlow, killed atomic.Bool
	wired(t, Profile{Nodes: 2, TwoVoters: true}, func(r *rig) {
		isSlow.Store(true)
		r.moveTo(r.vm2)
		time.Sleep(5 * hookTimeout)
		isSlow.Store(false)
		if killed.Load() || r.says(r.vm2, diag.CodeHookSlow).Code == "" {
			r.t.Errorf("killed: %t; the status says %+v", killed.Load(), r.says(r.vm2, diag.CodeHookSlow))
		}
		r.vm2.session().agent.Report(agent.PauseChanged{Paused: true})
		r.within(2*time.Second, "the script is killed", killed.Load)
		r.within(2*time.Second, "vm1 holds", func() bool { return r.vm1.session().agent.State().Lease.Held })
		r.vm2.session().agent.Report(agent.PauseChanged{})
	}, promotionsInOvertime(&isSlow, &killed))
}
