package simulate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

// What follows each round of an Operated profile: the checks that the cluster recovers, and that it works
// without one of its hosts.

// recoverAndLoseHost checks the recovery from a round, and from the outage of a host after it.
func (n *nemesis) recoverAndLoseHost() {
	if n.converge(); n.failed() {
		return
	}
	n.rng = newRandom(n.seed, 1000+n.begun)
	n.begun++
	if n.outage(); !n.failed() {
		n.converge()
	}
}

// recoveryTime is how long a VIP may wait for a holder: for an election in the cluster and one in the group,
// for the STOP hook of another group, and for the founding of its own.
func (w *world) recoveryTime() time.Duration {
	return 2*(boundDetects*w.detect+boundConstant+w.storedBound()) + hookTimeout
}

// maxRepairs limits how often an operator's repair restarts the wait for a healthy cluster.
const maxRepairs = 20

// converge finishes the operator's changes. Then each VIP must have a holder, and no host may warn.
func (w *world) converge() {
	if err := w.deployEverywhere(); w.judge(invPlanApplies, err == nil).orFail("the plan %s can't be applied: %v", w.plan, err) {
		return
	}
	w.checkCloud()
	problem := ""
	for began, repairs := time.Now(), 0; !w.failed() && time.Since(began) < w.recoveryTime()+time.Minute; time.Sleep(w.detect) {
		if repairs < maxRepairs && w.repair() {
			began, repairs = time.Now(), repairs+1
			continue
		}
		if problem = cmp.Or(w.unserved(w.plan), w.notDormant()); problem == "" {
			problem = w.anyWarning()
		}
		if problem == "" {
			w.count(&w.totals.Recoveries)
			w.upheld(invConverges)
			return
		}
	}
	if !w.failed() {
		w.judge(invConverges, false).orFail("all hosts are healthy and have %s, and %s", w.plan, problem)
	}
}

// deployEverywhere deploys the plan until all hosts have applied it.
func (w *world) deployEverywhere() (err error) {
	for deadline := time.Now().Add(3 * w.recoveryTime()); time.Now().Before(deadline) && !w.failed(); {
		if err = w.deployTo(w.hosts, w.plan); err == nil {
			break
		}
	}
	return err
}

// deployTo deploys a layout to some hosts, in up to three passes. It returns why one has not applied it.
func (w *world) deployTo(hosts []*host, l layout) (err error) {
	for range 3 {
		err = nil
		for _, h := range hosts {
			if refusal := h.deploy(l, nil, nil); refusal != nil {
				err = fmt.Errorf("%s: %w", h.name, refusal)
			}
		}
		if err == nil {
			break
		}
		time.Sleep(w.detect + time.Second)
	}
	return err
}

func (h *host) restart() {
	if d := h.world.daemonOf(h); d != nil {
		d.kill("operator: restarts the daemon", false)
	}
	h.boot()
}

// repair does what the warnings of the faults ask an operator to do, and reports whether there was anything.
func (w *world) repair() bool {
	if w.resumeSessions() || w.forgiveClaims() || w.confirmOrphans() || w.testKilledUnits() {
		return true
	}
	if d := w.serving(false); d != nil && w.profile.Stored && !d.hasWitness() {
		_ = w.ensureWitness(d) // the timeline has the error
		return true
	}
	if d := w.serving(false); d != nil {
		if had, _ := w.ensureMode(d); !had { // the timeline has the error
			rejoinAll(w)
			return true
		}
	}
	return rejoinAll(w)
}

// resumeSessions resumes the groups that a warning asks that for on all hosts, and reports whether there was one.
func (w *world) resumeSessions() (resumed bool) {
	for _, h := range w.hosts {
		for _, part := range h.parts() {
			d := part.session()
			if d == nil {
				continue
			}
			if d.agent.State().Orders.Paused || d.isFailedStandby() || d.awaitsNextStart() || d.hasFailedIdleHook() {
				w.timeline.add(h.name, "operator: resumes %s", part.label())
				d.setPaused(false, nil)
				resumed = true
			}
		}
	}
	return resumed
}

// isFailedStandby reports whether the status names this host among standbys on all of which the service has failed.
func (d *vipd) isFailedStandby() bool {
	if !d.agent.State().Risks.ServiceFailed {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), d.host.world.commandTimeout())
	defer cancel()
	s, err := d.operators.Status(ctx)
	return err == nil && diag.Has(s.Complete().Diagnostics, diag.CodeStandbysFailed)
}

// awaitsNextStart reports whether the host is in the back-off after a failed start, which `vipd resume` ends.
func (d *vipd) awaitsNextStart() bool {
	s := d.agent.State()
	failed := s.Hook.Role == agent.Master && s.Hook.Err != "" || strings.Contains(s.Backoff.Failure, "hook failed")
	return failed && time.Now().Before(s.Backoff.Until)
}

// hasFailedIdleHook reports whether the last hook has failed, and had nothing to start or stop. vipd retries the others.
func (d *vipd) hasFailedIdleHook() bool {
	s := d.agent.State()
	return s.Hook.Err != "" && !s.Hook.Running && !s.Hook.OfUnits && s.Hook.Role != agent.Master && s.Run.Failure == ""
}

// unserved describes a VIP of a layout that no host serves in its group; "" if there is none.
func (w *world) unserved(l layout) string {
	for _, name := range l.groups() {
		for _, a := range l[name] {
			if !slices.ContainsFunc(w.hosts, func(h *host) bool { return h.in(name).serves(a) }) {
				return a + " has no holder"
			}
		}
	}
	return ""
}

// notDormant describes a group that runs although it is in no file; "" if there is none. Such a group may still
// be following a change of the members.
func (w *world) notDormant() string {
	for _, h := range w.hosts {
		for _, g := range h.groups {
			if !w.plan.has(g.settings.Group) && g.session() != nil {
				return g.label() + " is not dormant"
			}
		}
	}
	return ""
}

// anyWarning describes a warning in the status of some host; "" if there is none.
func (w *world) anyWarning() string {
	ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
	defer cancel()
	for _, h := range w.hosts {
		d := h.session()
		if d == nil || w.isStopping(d) {
			return h.name + " does not run"
		}
		s, err := d.operators.Status(ctx)
		if warnings := s.Complete().AllWarnings(); err != nil || len(warnings) > 0 {
			return fmt.Sprintf("%s warns: %q (%v)", h.name, warnings, err)
		}
	}
	return ""
}

func (w *world) isStopping(d *vipd) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return d.stopping
}

// outage takes one host of a healthy cluster down, before or during a change of the groups. The other hosts
// must serve what their files agree on. In the end the host returns, or is replaced.
func (n *nemesis) outage() {
	lost := pick(n.rng, n.hosts)
	survivors := n.others(lost)
	switch {
	case n.pairing != nil:
		n.losePeer(lost)
	case n.rng.in(2):
		n.loseDuringChange(lost, survivors)
	default:
		n.loseBeforeChange(lost, survivors)
	}
	if n.failed() {
		return
	}
	n.count(&n.totals.Outages)
	if n.rng.in(2) {
		n.replace(lost, survivors[0])
	}
	lost.reinstate()
}

// losePeer takes one host of a pair down. The other must serve all groups, if need be after a confirmation.
func (n *nemesis) losePeer(lost *host) {
	lost.retire()
	if time.Sleep(2 * n.detect); n.pairing.wanted() == pair.Confirm {
		n.await(lost.peer().session).confirm(lost)
	}
	n.awaitHolders(n.plan)
}

// loseBeforeChange changes the groups while a host is down. A reload must be refused, or leave no
// VIP without a holder.
func (n *nemesis) loseBeforeChange(lost *host, survivors []*host) {
	if n.profile.Spread {
		n.loseWithSpread(lost, survivors)
	} else {
		lost.retire()
		n.awaitHolders(n.plan)
	}
	for range 1 + n.rng.below(3) {
		if !n.failed() && n.deployOrRevert(survivors, n.plan.edit(n.rng)) {
			n.awaitHolders(n.plan)
		}
	}
}

// loseDuringChange takes a host down after some hosts have reloaded, and may restart another. The VIPs that the
// lost host claims for another group have to wait for it, and so has a new group with such a VIP.
func (n *nemesis) loseDuringChange(lost *host, survivors []*host) {
	before, after, id := n.plan, n.plan.edit(n.rng), n.await(lost.session).node.Status().ID
	for _, h := range n.others(nil)[:1+n.rng.below(len(n.hosts))] {
		_ = h.deploy(after, nil, nil) // deployOrRevert repeats it
		time.Sleep(n.rng.upTo(n.detect))
	}
	lost.retire()
	if n.rng.in(2) {
		survivors[0].restart()
	}
	time.Sleep(n.recoveryTime() / 2)
	if !n.deployOrRevert(survivors, after) {
		return
	}
	expected := n.plan
	for name, vips := range n.plan {
		for other, claimed := range n.await(survivors[0].session).node.Claims.Claimed(id) {
			if _, disputed := shared(vips, claimed); !n.exempts(exLostDuringMove, disputed && other != name) {
				continue
			}
			if expected = expected.without(claimed...); !before.has(name) || !after.has(name) {
				expected = expected.without(vips...)
			}
		}
	}
	n.awaitHolders(expected)
}

// deployOrRevert makes next the plan if the hosts apply it, and else deploys the old plan again. It reports
// whether the hosts agree in the end.
func (w *world) deployOrRevert(hosts []*host, next layout) bool {
	if err := w.deployTo(hosts, next); err == nil {
		w.plan = next
		return true
	}
	err := w.deployTo(hosts, w.plan)
	return err == nil
}

// awaitHolders checks that each VIP of a layout gets a holder while one host is down.
func (w *world) awaitHolders(l layout) {
	for began := time.Now(); !w.failed() && w.unserved(l) != ""; time.Sleep(w.detect / 4) {
		w.resumeSessions() // a dormant group wakes with its old pause
		w.confirmOrphans()
		if problem := w.unserved(l); problem != "" && time.Since(began) > w.recoveryTime() {
			w.judge(invMajorityServes, false).orFail("a healthy majority has %s, and %s", w.plan, problem)
		}
	}
	if !w.failed() && len(l) > 0 {
		w.upheld(invMajorityServes)
	}
}

// replace checks that a healthy majority can remove a lost host.
func (w *world) replace(lost, by *host) {
	w.mu.Lock()
	ids := slices.Clone(lost.ids)
	w.ledger.begins(ids...)
	w.mu.Unlock()
	err := errNotRunning
	for began := time.Now(); err != nil && time.Since(began) < 2*w.recoveryTime(); time.Sleep(w.detect) {
		ctx, cancel := context.WithTimeout(context.Background(), w.commandTimeout())
		if d := by.session(); d != nil {
			err = d.removeRetired(ctx, lost)
			w.timeline.add(by.name, "operator: remove %s: %s", lost.name, orDone(err))
			if err != nil && confirmHint.MatchString(control.ErrorOf(err).Hint()) {
				d.confirm(lost)
			}
		}
		cancel()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ledger.ends(out, err, ids...)
	w.countChange(err)
	w.judgeLocked(invMajorityRemoves, err == nil).orFail("a healthy majority can't remove %s: %v", lost.name, err)
}
