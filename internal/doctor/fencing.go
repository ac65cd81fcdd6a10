package doctor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"go.uber.org/zap"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence"
)

// fenceDevices asks the fence agents of the file for the status of each other host now, also without a daemon.
func fenceDevices(ctx context.Context, h *Host) ([]Finding, error) {
	if !slices.ContainsFunc(h.cfg.All(), func(c *config.Config) bool { return c.Hooks.Agent != nil }) {
		return nil, errNotApplicable
	}
	if name := h.daemonUser(); name != "" && name != "root" {
		return nil, fmt.Errorf("vipd runs the agent as %s here; `vipd status` has its results", name)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, checkTimeout*9/10, errors.New("the device does not answer"))
	defer cancel()
	h.cfg.VetScripts() // only an agent that nobody else can change may run
	var asking sync.WaitGroup
	var results []*error
	var hosts []string
	asked := make(map[string]bool)
	for _, group := range h.cfg.All() {
		device := group.Hooks.Agent
		if device == nil {
			continue
		}
		agent := hooks.NewRunner(group.Hooks, zap.NewNop())
		for _, host := range slices.Sorted(maps.Keys(device.Targets)) {
			if key := (fence.Call{Device: device, Host: host}).Key(); host != h.cfg.Node.Name && !asked[key] {
				result := new(error)
				asked[key] = true
				results = append(results, result)
				hosts = append(hosts, host)
				asking.Go(func() { *result = agent.FenceStatus(ctx, device, host) })
			}
		}
	}
	asking.Wait()
	var found []Finding
	for i, host := range hosts {
		if err := h.judgeFenceStatus(host, *results[i]); err != nil {
			d := diag.FenceUnavailable(host, []string{h.cfg.Node.Name}, err.Error())
			found = append(found, findingOf(d, "this host could not take over after a failure of "+host))
		}
	}
	return found, nil
}

// judgeFenceStatus returns the problem in the result of a status call: off is one only for a host that runs.
func (h *Host) judgeFenceStatus(host string, result error) error {
	switch {
	case !errors.Is(result, fence.ErrOff):
		return result
	case slices.ContainsFunc(h.status.Cluster.Members, func(m control.Member) bool {
		return m.Name == host && !m.Stopped && m.Contact != nil && *m.Contact <= h.status.Cluster.Detect
	}):
		return fence.Contradiction(host)
	}
	return nil
}
