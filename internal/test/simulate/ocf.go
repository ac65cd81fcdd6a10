package simulate

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/ocf"
	"github.com/vipd/vipd/internal/test/ocftest"
)

// resources are the OCF resources of a host in one group. world.mu guards the fields but agents and failed.
type resources struct {
	agents ocftest.Host
	faulty bool                // an action misbehaves
	failed atomic.Int64        // when vipd last recorded a failed stop, in Unix nanoseconds
	judged int64               // failed, as of the last start on another host
	shaky  map[*host]time.Time // when another host last had reason not to reach this one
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
	var members []cluster.MemberStatus
	if call.Action == "start" {
		members = d.node.Status().Members // it may wait for a stopped process, so not under the world's lock
	}
	d.process.pass()
	if frozen.Stop(); d.process.dead.Load() {
		return 0, "", errDead
	}
	if call.Action == "start" || call.Action == "stop" {
		h.world.mu.Lock()
		h.world.timeline.add(h.name, "%ss %s", call.Action, ocftest.ID(r))
		if call.Action == "start" && ctx.Err() == nil {
			h.world.checkResourceStart(d, members)
			h.world.checkRunsOnce(d, r.Name)
		}
		h.world.mu.Unlock()
	}
	return c.Host.Run(ctx, r, call)
}

// Save notes when a failed stop begins.
func (c agentCalls) Save(records []ocf.Record) error {
	if c.vipd.process.dead.Load() {
		return errDead
	}
	h := c.vipd.host
	before, err := h.hasFailedStop(), c.Host.Save(records)
	if !before && h.hasFailedStop() {
		h.resources.failed.Store(time.Now().UnixNano())
	}
	return err
}

// hasFailedStop reports whether vipd has recorded on h that a stop has failed.
func (h *host) hasFailedStop() bool {
	return slices.ContainsFunc(h.resources.agents.Load(), func(r ocf.Record) bool { return r.Failure != "" })
}

// checkResourceStart checks that no resource starts while it runs on a reachable member whose stop had failed before.
// Fencing would have ended it. The caller holds w.mu.
func (w *world) checkResourceStart(d *vipd, members []cluster.MemberStatus) {
	h, began := d.host, d.agent.State().Hook.Since
	for _, o := range w.hosts {
		member := slices.ContainsFunc(members, func(m cluster.MemberStatus) bool { return m.Name == o.name })
		failed, runs := o.resources.failed.Load(), o.hasFailedStop() && len(o.resources.agents.Running()) > 0
		if o == h || !member || !runs && failed == o.resources.judged {
			continue
		}
		o.resources.judged = failed
		w.judgeLocked(invFailedStopBlocks, !runs).unless(exUnreportedStop, time.Unix(0, failed).After(began) || began.Sub(o.resources.shaky[h]) <= 3*w.detect).
			orFail("%s starts a resource that has failed to stop on %s, which is reachable and not fenced", h.name, o.name)
	}
}

// inspectResources notes which hosts can't reach h. The caller holds w.mu.
func (w *world) inspectResources(h *host) {
	if !w.profile.OCF {
		return
	}
	if h.resources.shaky == nil {
		h.resources.shaky = make(map[*host]time.Time)
	}
	calm := func(h *host) bool {
		return h.daemon != nil && h.daemon.ready.Load() && time.Since(h.disturbed) > w.detect
	}
	for _, o := range w.hosts {
		if !calm(h) || !calm(o) || w.network.impaired(h.address, o.address) || w.network.impaired(o.address, h.address) {
			h.resources.shaky[o] = time.Now()
		}
	}
	if slices.ContainsFunc(w.hosts, func(o *host) bool { return o.resources.faulty || o.hasFailedStop() }) {
		h.units.touched = time.Now() // the units of a reload may wait for a resource
	}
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

// confirmLater has an operator stop the resources of h by hand, and confirm that.
func confirmLater(n *nemesis, h *host) {
	n.later(n.span()+ocftest.Timeout, func() {
		d := n.daemonOf(h)
		if d == nil || !d.ready.Load() || !h.hasFailedStop() {
			return
		}
		n.timeline.add(h.name, "operator: stops the resource by hand, and confirms that")
		h.setResources(false)
		if confirmer, ok := d.operators.(control.StopConfirmer); ok {
			_ = confirmer.ConfirmStopped(context.Background(), control.Target{}) // the recovery is checked anyway
		}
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

// impaired reports whether a link is worse than a good one.
func (n *network) impaired(from, to string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return *n.link(from, to) != n.near
}
