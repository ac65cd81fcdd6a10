package supervisor

import (
	"context"
	"errors"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/config"
)

// This file stops the service of a group that ends while the daemon goes on. Normally the group's agent does so before
// it ends. If it has been cancelled instead, the STOP hooks are run from here, and their result goes into the host's
// record, so that other hosts do not start while the service may still run.

// EndNamed is called when a named group has ended. If its agent was cancelled, it stops the service, since the group
// may not start again for a long time.
func (g *Supervisor) EndNamed(ctx context.Context) {
	defer g.setLeftover(nil)
	if state := g.Agent.State(); state.Orders.Done || !state.MayRun() {
		g.End(false, nil)
		return
	}
	ofHooks, ofUnits := g.Hooks.stopAfterAgent(ctx, "the group has failed on this host")
	if err := errors.Join(ofHooks, ofUnits); err != nil {
		g.Log.Error("the service may still run on this host", zap.Error(err), zap.String("hint", "stop it"))
	}
	g.End(true, ofHooks)
}

// Remove has the agent stop the service of a default group that has left the file. The group keeps running for the
// cluster. ctx must not end.
func (g *Supervisor) Remove(ctx context.Context, file *config.Config) error {
	failure, ended := g.Agent.StopForRemoval(ctx)
	mayRun := g.Agent.State().MayRun()
	if ended != nil {
		ofHooks, ofUnits := g.Hooks.stopAfterAgent(ctx, "the group has left the configuration")
		return errors.Join(ofHooks, ofUnits, g.RequestFencing(ctx, file, (mayRun && ofHooks != nil) || ofUnits != nil))
	}
	if failure == "" {
		return nil
	}
	err := errors.New("the service may still run on this host: " + failure)
	return errors.Join(err, g.RequestFencing(ctx, file, mayRun))
}
