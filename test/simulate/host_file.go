package simulate

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/vip"
)

// file returns what the configuration file of the host says now.
func (h *host) file() *config.Config {
	c := h.settings
	c.Checks, c.Services, c.Cloud = h.checks(), h.services(), h.cloud()
	if c.Node.Witness {
		c.VIP = vip.Config{}
	}
	if h.edited.Load() && c.Hooks.Prepare == nil {
		c.Hooks.Prepare = []string{"prepare"}
	} else if h.edited.Load() {
		c.Hooks.Prepare = nil
	}
	if h.machine().lacksFencing.Load() {
		c.Hooks.Fence = nil
	}
	if h.world.profile.VIPAfter && len(c.Services) > 0 {
		c.VIPAfter = h.unitNames()[0]
	}
	h.useStateHooks(&c)
	h.useAgent(&c)
	h.useWatchdog(&c)
	if l := h.layout.Load(); l != nil {
		l.applyTo(&c, h)
	} else if h.group != nil && !h.group.settings.Node.Witness {
		c.Groups = []*config.Config{h.group.file()}
	}
	if edit := h.edit.Load(); edit != nil {
		(*edit)(&c)
	}
	return &c
}

// checks returns the checks of the host. Where priorities differ there is a second check, with a
// weight. A witness has no checks.
func (h *host) checks() []health.Check {
	service := health.Check{
		Name: "service", Probe: health.Own{What: "the service"}, Interval: max(time.Second, h.world.detect/4),
		Timeout: 5 * time.Second, Fall: 1, Rise: 1,
	}
	shifting := service
	shifting.Name, shifting.Weight = "weighted", weighted
	if h.settings.Node.Witness {
		return nil
	}
	checks := []health.Check{service}
	if h.weighs.Load() {
		shifting.Probe = health.Script{Command: []string{"check-service"}} // a reload ignores the daemon's own probes
	}
	if h.world.profile.Varied || h.weighs.Load() {
		checks = append(checks, shifting)
	}
	if h.world.profile.Exclusive {
		checks = append(checks, h.exclusiveCheck())
	}
	if h.world.profile.Monitored && !h.edited.Load() {
		checks = append(checks, h.world.holderCheck())
	}
	return checks
}

// check runs in place of the checks' scripts.
func (d *vipd) check(ctx context.Context, c health.Check) error {
	d.process.pass()
	if own, ok := c.Probe.(health.Own); ok && c.Name == "cloud claim" {
		return own.Try(ctx)
	}
	if own, ok := c.Probe.(health.Own); ok && strings.HasPrefix(own.What, "liveness") {
		return d.checkLiveness(ctx, own)
	}
	if own, ofUnit := c.Probe.(health.Own); ofUnit && c.Holder {
		return d.checkUnit(ctx, own)
	}
	if c.Name == readyCheck {
		return d.host.checkReady()
	}
	if c.Exclusive && c.Weight == 0 {
		return d.checkPrimary(ctx)
	}
	if c.Holder {
		return d.checkService(ctx)
	}
	if c.Weight == 0 && d.host.unhealthy.Load() || c.Weight != 0 && d.host.weightedFails.Load() {
		d.host.weightedFailed.CompareAndSwap(false, c.Weight != 0)
		return errors.New("exit status 1")
	}
	return ctx.Err()
}
