package simulate

import (
	"context"
	"errors"
	"time"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/daemon/restart"
)

// restartState is what the invariants know of the last `vipd restart` of a host in one group. world.mu guards it.
type restartState struct {
	at       time.Time
	previous *vipd  // the session that was replaced, until the next one has begun
	layout   string // of previous when it ended: the goroutines of a dead process may still reload
	next     *vipd  // the session that has replaced it
	judged   bool   // an inspection has seen next carry on
	served   bool   // previous was a healthy holder, whose service ran

	// In the default group: what becomes of the next restart.
	startTime time.Duration // of the new process
	fails     bool          // the new process crashes before it starts
}

// restartAtTimes restarts a daemon just after one fault in twelve. It leaves the numbers of the faults alone.
func (n *nemesis) restartAtTimes() {
	if rng := newRandom(n.seed, 1<<32+n.begun); n.profile.Restarts && rng.in(12) {
		restartDaemon(&nemesis{world: n.world, rng: rng, healed: n.healed})
	}
}

// restartDaemon runs `vipd restart`. The new process is quick, late, or fails.
func restartDaemon(n *nemesis) {
	h, took, fails := n.host(), n.rng.upTo(min(n.detect/4, time.Second)), n.rng.in(8)
	if n.rng.in(4) {
		took = n.rng.upTo(min(3*n.detect, 2*election.RestartTimeout))
	}
	d := h.session()
	if d == nil {
		return
	}
	n.mu.Lock()
	h.restarted.startTime, h.restarted.fails = took, fails
	n.mu.Unlock()
	n.command(d, "restart", d.restart, func(error) {})
}

var errReplaced = errors.New("the process was replaced")

// restart returns nil once the process is replaced.
func (d *vipd) restart(ctx context.Context) error {
	d.restartsBegun.Add(1)
	defer d.restartsEnded.Add(1)
	_, err := d.operators.Restart(ctx, control.Restart{})
	if errors.Is(err, errReplaced) {
		return nil
	}
	return err
}

// replacement is the [daemon.Process] of a daemon.
type replacement struct {
	*vipd
	inspected *config.Config // the file that the last plan was made for
}

func (r *replacement) Inspect(context.Context) (restart.Plan, error) {
	r.inspected = r.host.file()
	return daemon.RestartPlan(r.inspected, "simulated"), nil
}

func (*replacement) Flush(context.Context) (undo func()) { return func() {} }

// Replace kills the daemon, and starts the next with the record, unless a fault comes in between. Like
// [restart.Process.Exec], it refuses if the file has changed since Inspect.
func (r *replacement) Replace(record func() ([]byte, error)) error {
	text, err := record()
	if err != nil {
		return err
	}
	d, h, w := r.vipd, r.host, r.host.world
	d.process.pass()
	if len(config.Difference(r.inspected, h.file())) > 0 {
		return errors.New("the file was changed during the restart")
	}
	var sessions []*vipd
	for _, part := range h.parts() {
		sessions = append(sessions, part.world.daemonOf(part))
	}
	if !d.kill("replaces its process", false) {
		return errDead
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.totals.Restarts++
	if !h.mayBoot() {
		return errReplaced
	}
	next, took := h.spawn(), h.restarted.startTime
	if h.restarted.fails {
		took += restartDelay
	} else {
		next.record = text
		w.pairing.setUnmet(h, next.wasUnmet)
		h.noteRestart(sessions)
	}
	w.running.Go(func() {
		time.Sleep(took)
		if !next.process.dead.Load() {
			next.live()
		}
	})
	return errReplaced
}

// noteRestart records the sessions that a restart has ended, in the order of [host.parts]. The caller holds world.mu.
func (h *host) noteRestart(sessions []*vipd) {
	for i, part := range h.parts() {
		if part != h {
			part.world.mu.Lock()
		}
		if d := sessions[i]; d != nil && d.ready.Load() {
			s := d.agent.State()
			part.restarted.at, part.restarted.previous, part.restarted.layout = time.Now(), d, restartLayout(d.settings.Load())
			part.restarted.judged = false
			part.restarted.served = d.script.up && s.Lease.Held && s.Told.Fitness == lease.Ready
		}
		if part != h {
			part.world.mu.Unlock()
		}
	}
}

// inherit passes the history of the scripts on to the session that follows a restart. That starts as after a crash
// if the group has changed in the file since.
func (d *vipd) inherit(settings *config.Config) {
	h := d.host
	h.world.mu.Lock()
	defer h.world.mu.Unlock()
	before := h.restarted.previous
	if before == nil || d.process.dead.Load() {
		return
	}
	if h.restarted.previous = nil; h.restarted.layout == restartLayout(settings) {
		d.script, d.bound, d.excluded, h.restarted.next = before.script, before.bound, before.excluded, d
		h.note(func(t *tenure) {
			if t.starter == before.process {
				t.starter = d.process
			}
		})
	}
}

func restartLayout(c *config.Config) string { return daemon.RestartPlan(c, "").Layouts[c.Group] }

// forgetRestart is called for each new process. The caller holds world.mu.
func (h *host) forgetRestart() {
	h.restarted.previous = nil
	for _, part := range h.groups {
		part.world.mu.Lock()
		part.restarted.previous = nil
		part.world.mu.Unlock()
	}
}

// grace returns how long the address and the service may outlive the lease. The caller holds world.mu.
func (h *host) grace() time.Duration {
	if h.restarted.previous != nil || h.daemon != nil && h.daemon == h.restarted.next {
		if window := election.RestartTimeout + 2*h.world.detect; time.Since(h.restarted.at) < 2*window+2*time.Second+h.world.tolerance() {
			return max(h.settings.Grace, window)
		}
	}
	return h.settings.Grace
}

// carriesOn reports whether h has just restarted, has served without a break, and has no reason to stop. The caller holds world.mu.
func (h *host) carriesOn() bool {
	d := h.daemon
	if d == nil || d != h.restarted.next || !h.restarted.served || d.agent == nil || d.process.dead.Load() {
		return false
	}
	s := d.agent.State()
	unbroken := h.kernel.isOpen(h.clock.now()) && h.kernel.opened.Before(h.restarted.at) && s.Lease.Held && !s.Lease.Ending
	return unbroken && s.Move.Stage == agent.Staying && s.Told.Fitness == lease.Ready && !s.Orders.Stopping &&
		s.Service.Restarted.Before(h.restarted.at) && time.Since(h.disturbed) > h.world.tolerance() && time.Since(h.restarted.at) < election.RestartTimeout
}

// checkHookAfterRestart checks that a restart runs no hook on the holder. On any host, [world.roleBegins] notices a
// hook that does not follow from the last one of the previous process. The caller holds w.mu.
func (w *world) checkHookAfterRestart(d *vipd, e hooks.Event) {
	o := w.named(e.OldHolder)
	lateFence := e.State == fence && o != nil && o.tenure().hasFailed
	if d.host.carriesOn() {
		w.judgeLocked(invRestartIsQuiet, false).unless(exLateFence, lateFence).unless(exHooksDetached, d.script.detached || endsGroup(e)).
			orFail("%s: %s runs after a restart, although the host has held throughout", d.host.name, e.State)
	}
	d.host.restarted.served = d.host.restarted.served && lateFence
}

// checkResetAfterRestart checks that a restart keeps the holder's connections. The caller holds w.mu.
func (w *world) checkResetAfterRestart(h *host) {
	if h.carriesOn() && h.daemon.agent.State().Restart.InProgress() {
		w.judgeLocked(invRestartIsQuiet, false).orFail("%s resets its connections after a restart", h.name)
	}
}

// inspectRestart counts a restart that a holder has come through. The caller holds w.mu.
func (w *world) inspectRestart(h *host) {
	if !h.restarted.judged && h.carriesOn() && !h.daemon.agent.State().Restart.InProgress() {
		h.restarted.judged = true
		w.upheld(invRestartIsQuiet)
	}
}
