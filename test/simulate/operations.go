package simulate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
)

// The actions of an operator who changes the groups, the witness and the hosts. They happen during faults and
// may fail; recovery.go finishes them.

// reconfigure returns the action that edits the plan and deploys it to all hosts.
func reconfigure(edit func(layout, *random) layout) func(*nemesis) {
	return func(n *nemesis) { n.rollOut(edit(n.plan, n.rng), false) }
}

// failingReload deploys an edit that fails on some hosts after it has passed validation.
func failingReload(n *nemesis) { n.rollOut(n.plan.edit(n.rng), true) }

// rollOut deploys a plan to all hosts: at once or one by one, in random order or to the holders last.
func (n *nemesis) rollOut(plan layout, failing bool) {
	hosts, atOnce, cancelled := n.others(nil), n.rng.in(4), n.healed
	if n.rng.in(2) {
		slices.SortStableFunc(hosts, func(a, b *host) int { return a.countServed(n.plan) - b.countServed(n.plan) })
	}
	n.plan = plan
	var delay time.Duration
	for _, h := range hosts {
		var obstacle *atomic.Bool
		if part := h.in(pick(n.rng, plan.groups())); failing && n.rng.in(2) {
			obstacle = pick(n.rng, []*atomic.Bool{&h.portTaken, &part.portTaken, &part.refusesChange})
		}
		n.later(delay, func() { _ = h.deploy(plan, obstacle, cancelled) }) // the timeline has the error
		if !atOnce {
			delay += n.rng.between(n.times(0.1), n.times(3)+time.Second)
		}
	}
}

// countServed returns how many VIPs of a layout the host serves.
func (h *host) countServed(l layout) (n int) {
	for name, vips := range l {
		for _, a := range vips {
			if h.in(name).serves(a) {
				n++
			}
		}
	}
	return n
}

var errNotRunning = errors.New("the daemon is not running")

// deploy writes a layout into the host's file and reloads, unless cancelled is closed before it is this call's
// turn. obstacle, if not nil, is set during the reload.
func (h *host) deploy(l layout, obstacle *atomic.Bool, cancelled <-chan struct{}) error {
	h.shell <- struct{}{}
	defer func() { <-h.shell }()
	select {
	case <-cancelled:
		return context.Canceled
	default:
	}
	w := h.world
	h.layout.Store(&l)
	d := h.session()
	if d == nil {
		w.timeline.add(h.name, "operator: writes %s", l)
		return errNotRunning
	}
	if obstacle != nil {
		obstacle.Store(true)
		defer obstacle.Store(false)
	}
	d.process.pass()
	w.timeline.add(h.name, "operator: reload %s", l)
	err := d.checkedReload()
	w.timeline.add(h.name, "operator: reload: %s", orDone(err))
	return err
}

// checkedReload reloads, and checks that "applied" and "nothing was changed" are true.
func (d *vipd) checkedReload() error {
	h, w := d.host, d.host.world
	ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
	defer cancel()
	before, grants := d.settings.Load(), d.grants()
	h.takeRemovals()
	restarts := d.restartsEnded.Load()
	err := d.reload(ctx)
	if d.process.dead.Load() {
		return errDead
	}
	if err == nil {
		missing := config.Difference(d.settings.Load(), h.file())
		w.judge(invReloadApplies, len(missing) == 0).orFail("%s: the reload has succeeded without applying %+v", h.name, missing)
		w.count(&w.totals.Reloads)
		return nil
	}
	refusal := control.ErrorOf(err)
	if refusal.Code != control.CodeUsage {
		return fmt.Errorf("%w: %s", err, refusal.Details)
	}
	if w.exempts(exRestartReloads, d.restartsBegun.Load() > restarts) {
		return fmt.Errorf("refused during a restart: %s", refusal.Details)
	}
	w.judge(invRefusalKeepsFile, d.settings.Load() == before).orFail("%s: a refused reload has changed the configuration", h.name)
	if removed := h.takeRemovals(); len(removed) > 0 || h.countServed(*h.layout.Load()) > 0 {
		w.judge(invRefusalKeepsVIPs, len(removed) == 0).orFail("%s: a refused reload has removed %s for a moment", h.name, removed)
	}
	for _, g := range grants {
		if g.isRunning() {
			w.judge(invRefusalKeepsGrant, d.isGranted(g)).orFail("%s: a refused reload has given up %s", g.session.host.label(), g.vip)
		}
	}
	w.count(&w.totals.Refusals)
	return fmt.Errorf("refused: %s", refusal.Details)
}

// count increments a counter that w.mu guards.
func (w *world) count(total *int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	*total++
}

// grant is a VIP that one session of a group may bind.
type grant struct {
	session *vipd
	vip     string
}

// isRunning reports whether the session goes on. A session that an earlier reload has stopped gives up its VIPs.
func (g grant) isRunning() bool {
	return g.session.host.session() == g.session && !g.session.agent.State().Orders.Stopping
}

func (d *vipd) isGranted(g grant) bool {
	return d.node.Claims.Granted(g.session.host.settings.Group, []string{g.vip}) == nil
}

// grants returns the configured VIPs that the daemon may bind.
func (d *vipd) grants() (all []grant) {
	for _, part := range d.settings.Load().All() {
		session := d.host.in(part.Group).session()
		for _, a := range ips(part.VIP.Addresses) {
			if g := (grant{session, a}); session != nil && d.isGranted(g) {
				all = append(all, g)
			}
		}
	}
	return all
}

func addWitness(n *nemesis) {
	if d := n.anyAlive(); d != nil && d.node.Witness.Status().ID == "" {
		n.command(d, "witness add", func(ctx context.Context) error {
			return d.operators.AddWitness(ctx, control.WitnessPlace{URL: storeURL})
		}, n.countChange)
	}
}

func removeWitness(n *nemesis) {
	if d := n.anyAlive(); d != nil && n.mayChange() {
		n.command(d, "witness remove", d.operators.RemoveWitness, n.countChange)
	}
}

// countChange counts a change of membership that has succeeded. The caller holds w.mu.
func (w *world) countChange(err error) {
	if err == nil {
		w.totals.Changes++
	}
}

// replaceHost powers a host off and removes it from the cluster. If that succeeds, a host with an empty disk
// takes its place after the round. Otherwise the old host returns.
func replaceHost(n *nemesis) {
	if !n.mayChange() {
		return
	}
	h, round := n.host(), &nemesis{world: n.world, healed: n.healed}
	h.retire()
	n.later(n.span(), func() {
		if d := round.holderOrAny(); d != nil {
			round.changeMember(d, h, "remove "+h.name, func(ctx context.Context) error { return d.removeRetired(ctx, h) })
		}
	})
}

// retire powers the host off until retired is cleared.
func (h *host) retire() {
	w := h.world
	w.mu.Lock()
	h.retired = true
	w.mu.Unlock()
	h.cutPower("loses its power, and stays off")
}

// reinstate powers a retired host on.
func (h *host) reinstate() {
	h.world.mu.Lock()
	h.retired = false
	h.world.mu.Unlock()
	h.boot()
}

// removeRetired removes a retired host from the cluster, and then replaces its disk.
func (d *vipd) removeRetired(ctx context.Context, h *host) error {
	err := d.operators.Remove(ctx, control.Removal{Node: h.name, TwoVoters: true})
	if err != nil && control.ErrorOf(err).Code != control.CodeUsage { // no such member: an attempt that failed has taken effect
		return err
	}
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	if h.retired && !d.process.dead.Load() {
		h.wipe()
	}
	return nil
}
