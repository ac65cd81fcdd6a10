package service

import (
	"context"
	"errors"

	"go.uber.org/zap"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/dirty"
)

// EndNamed is called when a named group has ended. If its agent was cancelled, it stops the service, since the group
// may not start again for a long time.
func (g *Group) EndNamed(ctx context.Context) {
	if state := g.Agent.State(); state.Orders.Done || !state.MayRun() {
		g.End(false, nil)
		return
	}
	ofHooks, ofUnits := g.Hooks.stopService(ctx, "the group has failed on this host", hooks.Config{})
	if err := errors.Join(ofHooks, ofUnits); err != nil {
		g.Log.Error("the service may still run on this host", zap.Error(err), zap.String("hint", "stop it"))
	}
	g.End(true, ofHooks)
}

// Remove stops the service of a default group that has left the file. The group keeps running for the cluster.
func (g *Group) Remove(ctx context.Context, file *config.Config) error {
	ran := g.Agent.State().Run.Service == dirty.MayRun
	ofHooks, ofUnits := g.Hooks.stopService(ctx, "the group has left the configuration", file.In(g.Name).Hooks)
	failure := ""
	if ran || g.Agent.State().Run.Service == dirty.MayRun {
		failure = hint.Text(ofHooks)
	}
	_ = g.Agent.RemoveService(ctx, failure) // an agent that has ended has said what may run
	return errors.Join(ofHooks, ofUnits, g.RequestFencing(ctx, file, failure != "" || ofUnits != nil))
}
