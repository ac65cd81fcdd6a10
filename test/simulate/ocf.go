package simulate

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
)

// resources are the OCF resources of a host in one group. world.mu guards faulty.
type resources struct {
	agents ocftest.Host
	faulty bool // an action misbehaves
}

// resource returns the OCF item in the file of h, which comes before the units. A reload changes its parameter.
func (h *host) resource() *ocf.Resource {
	dir := "/old"
	if h.edited.Load() {
		dir = "/new"
	}
	return &ocf.Resource{
		Name: cmp.Or(h.settings.Group, "default") + "-disk", Provider: "test", Type: "Disk", Params: map[string]string{"dir": dir},
		Timing: ocf.Timing{Interval: max(ocftest.Interval, h.world.detect/4)},
	}
}

// agentCalls is the agents as one daemon sees them. A dead daemon has no effect on them.
type agentCalls struct {
	*ocftest.Host
	vipd *vipd
}

// Run checks each start.
func (c agentCalls) Run(ctx context.Context, r *ocf.Resource, call ocf.Call) (int, string, error) {
	d, h := c.vipd, c.vipd.host
	frozen := time.AfterFunc(call.Timeout/2, func() { // the action may time out
		h.world.mu.Lock()
		defer h.world.mu.Unlock()
		h.units.harmed = true
	})
	d.process.pass()
	if frozen.Stop(); d.process.dead.Load() {
		return 0, "", errDead
	}
	if call.Action == "start" || call.Action == "stop" {
		h.world.mu.Lock()
		h.world.timeline.add(h.name, "%ss %s", call.Action, ocftest.ID(r))
		if call.Action == "start" && ctx.Err() == nil {
			h.world.checkItemStart(d, r.Name)
		}
		h.world.mu.Unlock()
	}
	boot := h.boots.Load()
	defer func() {
		if call.Action == "start" && h.boots.Load() != boot { // the power cut has ended the agent
			h.agentsOf(r.Name).Set(ocftest.ID(r), false)
		}
	}()
	return h.agentsOf(r.Name).Run(ctx, r, call)
}

// Save notes when a failed stop begins.
func (c agentCalls) Save(records []ocf.Record) error {
	if c.vipd.process.dead.Load() {
		return errDead
	}
	h := c.vipd.host
	before, err := h.hasFailedStop(), c.Host.Save(records)
	if !before && h.hasFailedStop() {
		h.note((*tenure).failStop)
	} else if before { // the failure may be from before the last start, which has failed too
		h.note(func(t *tenure) { t.hasFailed = true })
	}
	return err
}

// hasFailedStop reports whether vipd has recorded on h that a stop has failed.
func (h *host) hasFailedStop() bool {
	return slices.ContainsFunc(h.resources.agents.Load(), func(r ocf.Record) bool { return r.Failure != "" })
}

// breakAgent makes an action of the agent on h misbehave, or work again. The caller holds world.mu.
func (h *host) breakAgent(action string, fault ocftest.Fault) {
	h.resources.agents.Break(action, fault)
	h.resources.faulty, h.units.harmed, h.units.touched = fault != ocftest.None, true, time.Now()
}

// onAgent returns a fault in which an action misbehaves for a while on one host, mostly the holder, and what follows.
func onAgent(action, what string, fault ocftest.Fault, then func(n *nemesis, h *host)) func(*nemesis) {
	return func(n *nemesis) {
		h, lasts := n.host(), 3*n.span()+2*ocftest.Timeout
		if d := n.serving(true); d != nil && !n.rng.in(4) {
			h = d.host
		}
		n.mu.Lock()
		n.timeline.add(h.name, "the agent's %s %s for %s", action, what, lasts)
		h.breakAgent(action, fault)
		n.mu.Unlock()
		n.later(lasts, func() {
			n.mu.Lock()
			defer n.mu.Unlock()
			h.breakAgent(action, ocftest.None)
		})
		then(n, h)
	}
}

func switchOverNext(n *nemesis, _ *host) { n.transfer() }

// confirmLater has an operator stop the service of a standby by hand, and confirm that.
func confirmLater(n *nemesis, h *host) {
	n.later(n.span()+ocftest.Timeout, func() {
		d := n.daemonOf(h)
		if d == nil || !d.ready.Load() || !h.hasFailedStop() || d.node.Lease().Held {
			return
		}
		h.stopByHand()
		d.confirm(h.machine())
	})
}

// setResources starts the resource of h by hand, or stops all.
func (h *host) setResources(run bool) {
	if run {
		h.byHand.Store(h.resource().Name, true)
	}
	for _, id := range h.resources.agents.Running() {
		h.resources.agents.Set(id, run)
	}
	h.resources.agents.Set(ocftest.ID(h.resource()), run)
}

// resourceFaults are the failures of OCF agents. They count among the faults of units.
var resourceFaults = map[string]func(*nemesis){
	"stop fails":    onAgent("stop", "fails", 1, switchOverNext),
	"stop hangs":    onAgent("stop", "hangs", ocftest.Hangs, switchOverNext),
	"stop lies":     onAgent("stop", "does nothing", ocftest.Lies, switchOverNext),
	"start fails":   onAgent("start", "fails", 1, switchOverNext),
	"monitor fails": onAgent("monitor", "fails", 1, confirmLater),
	"resource dies": onUnit("loses its resource", true, func(_ *nemesis, h *host, _ string) { h.setResources(false) }),
}

// withResources returns p with an OCF item before the units, and with the faults of its agent.
func (p Profile) withResources() Profile {
	p.Units, p.OCF = true, true
	for kind := range resourceFaults {
		p.Weight[kind] = 2
	}
	return p
}
