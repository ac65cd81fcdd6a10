package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/reload"
	"github.com/vipd/vipd/internal/daemon/restart"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// This file has the old process's part of `vipd restart`; resume.go has the new one's. The old process shuts nothing
// down. It waits until no hook or switchover is in progress, suspends its groups, and is replaced as abruptly as in a
// crash. Until that instant it can continue as if nothing had happened.
//
// The VIPs stay bound and the gates stay open until their deadlines, so clients notice nothing if the new process
// regains the leases in time. Everything that can fail or take long therefore comes first: the new binary's plan for
// the file, and a reload. The elections are suspended last, and their state goes into the record for the new process
// (Rule "restart").

// Process is the daemon's process, as far as a restart concerns it.
type Process interface {
	// Inspect returns how the installed binary would run with the configuration file.
	Inspect(context.Context) (restart.Plan, error)
	// Flush delivers the pending events, and no others until undo is called.
	Flush(context.Context) (undo func())
	// Replace calls record at the last moment, and starts the installed binary with the result as its
	// [Program.Record]. It returns only on failure.
	Replace(record func() ([]byte, error)) error
}

const (
	idleTimeout    = 2 * time.Minute // how long a restart waits for hooks, switchovers and drills
	suspendTimeout = 2 * time.Second // how long one attempt may keep the checks and the agents from running
)

// busyError says why a restart has to wait.
type busyError struct{ error }

// Restart handles [control.PostRestart].
func (h *host) Restart(ctx context.Context, order control.Restart) (control.Restarted, error) {
	if !h.restarting.CompareAndSwap(false, true) {
		return control.Restarted{}, &control.Error{Message: "a restart is in progress already", Code: control.CodeFailed}
	}
	defer h.restarting.Store(false)
	outcome := control.Restarted{ID: order.ID, Node: h.cfg.settings().Node.Name, Previous: h.Program.Version}
	plan, err := h.Program.Process.Inspect(ctx)
	outcome.Version = plan.Version
	if err == nil {
		err = h.checkPlan(plan)
	}
	if err == nil {
		err = h.reloadForRestart(ctx, plan, order.DryRun, &outcome)
	}
	if err != nil {
		return control.Restarted{}, restartRefusal(err)
	}
	if order.DryRun {
		return outcome, nil
	}
	h.cfg.Log.Info("restarting", zap.String("version", plan.Version))
	began := time.Now()
	for {
		err := h.replace(ctx, plan, outcome)
		if _, busy := errors.AsType[busyError](err); busy && h.stops.Load() == 0 && time.Since(began) < idleTimeout && wait.Sleep(ctx, 50*time.Millisecond) {
			continue
		} else if busy {
			err = hint.Add(err, "see `vipd status`, and run the command again")
		}
		return control.Restarted{}, fmt.Errorf("vipd was not restarted: %w", err)
	}
}

// restartRefusal is [reload.Refusal] for a restart.
func restartRefusal(err error) error {
	e := control.ErrorOf(reload.Refusal(err))
	if !errors.Is(err, reload.ErrRollback) {
		e.Message = "vipd was not restarted, and keeps running unchanged"
	}
	return e
}

// checkPlan returns why the installed binary could not start, or not continue as this member.
func (h *host) checkPlan(p restart.Plan) error {
	now := h.cfg.settings()
	switch {
	case p.Refusal != "":
		return errors.New(p.Refusal)
	case !slices.Contains(p.Formats, restart.Format):
		return hint.New("version "+p.Version+" cannot take over from this one", "run `systemctl restart "+config.Unit(now.Name)+"`, which hands over first")
	}
	next := *now
	if h.node.Outline().Cluster != "" { // until then, `vipd init` and `vipd join` may choose another
		next.Node.Address = p.Address
	}
	next.DataDir = p.DataDir
	next.Socket = p.Socket
	var problems []error
	if fixed := next.Obstacles(config.Difference(now, &next)); len(fixed) > 0 {
		problems = append(problems, &config.Errors{Problems: fixed})
	}
	for _, g := range h.all() {
		if failure := p.GateErrors[g.name]; failure != "" && g.cfg.Kernel.Broken() == nil {
			problems = append(problems, errors.New("version "+p.Version+" cannot arm its gate: "+failure))
		}
	}
	return errors.Join(problems...)
}

// reloadForRestart applies all that a reload can, so that the new process finds the VIPs, routes and units of its
// file. It leaves a file that only the new binary can read to that, and one that makes this host a witness or ends that.
func (h *host) reloadForRestart(ctx context.Context, plan restart.Plan, dryRun bool, outcome *control.Restarted) error {
	end, err := h.reloads.Begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	now := h.cfg.settings()
	file, err := h.reloader.ReadFile()
	if err == nil {
		outcome.Changes = reload.SettingsOf(config.Difference(now, file))
	}
	if err != nil || file.Node.Witness != now.Node.Witness {
		return h.checkLayouts(plan)
	}
	next := config.WithRestartKeys(file, now)
	changes := config.Difference(now, next)
	if len(changes) == 0 {
		return nil
	}
	reloaded, err := h.reloader.ReloadWith(ctx, next, changes, dryRun)
	outcome.Warnings = reloaded.Warnings
	return err
}

// checkLayouts returns an error if the new process could not continue a group that this host serves.
func (h *host) checkLayouts(plan restart.Plan) error {
	for _, g := range h.all() {
		if c := g.cfg.settings(); plan.Layouts[g.name] != config.RestartLayout(c) && g.mayServe() {
			return hint.New(fmt.Sprintf("this host holds %s, and the new process would not have the same VIPs, routes and services there", g.displayName()),
				"run `vipd transfer` first, or `systemctl restart "+config.Unit(c.Name)+"`, which hands over")
		}
	}
	return nil
}

// mayServe reports whether the group may have VIPs or a running service on this host.
func (g *group) mayServe() bool {
	c := g.cfg.settings()
	return c.HasVIP() && (g.node.Lease().Held || g.agent.State().Addresses.Bound || g.agent.State().MayRun())
}

// busy returns why the group cannot be suspended now, or nil.
func (g *group) busy() error {
	placed := g.vips.Now()
	reason := g.agent.State().Busy()
	switch {
	case reason != "":
	case g.stops.Load() > 0 || g.host.stops.Load() > 0:
		reason = "it is stopping"
	case g.node.Restored():
		reason = "its data directory was restored, and has not caught up"
	case g.drills.Busy():
		reason = "a drill is in progress"
	case !g.service.Units.Settled(), g.service.Units.AwaitsStart():
		reason = "a unit is starting or stopping"
	case g.cfg.Services.Hooks.HasLateScript():
		reason = "a script of an earlier state still runs"
	case g.node.Lease().Held && g.node.Resuming():
		reason = "it is regaining its lease"
	case g.reload.RestartsFor(g.host.cfg.settings().In(g.name)), g.vips.Outdated(), g.host.services.Keeper.Releasing():
		reason = "a reload is not applied yet"
	case len(placed.Taken) > 0:
		reason = "another machine has one of its VIPs"
	case len(placed.Withheld) > 0, placed.Postponed:
		reason = "another member has one of its VIPs in another group"
	default:
		return nil
	}
	return g.busyError(reason)
}

func (g *group) busyError(reason string) error {
	return busyError{fmt.Errorf("%s is busy: %s", g.displayName(), reason)}
}

// replace makes one attempt to replace the process, and undoes its preparations if that fails.
func (h *host) replace(ctx context.Context, plan restart.Plan, outcome control.Restarted) error {
	// From here on, no reload runs and no group starts, so that the list of groups stays complete.
	end, err := h.reloads.Begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	h.starts.Lock()
	defer h.starts.Unlock()
	groups := h.all()
	if err := firstError(groups, (*group).busy); err != nil {
		return err
	}
	allowFence, idle := h.services.Fencer.Postpone()
	if !idle {
		return busyError{errors.New("this host is fencing another")}
	}
	defer allowFence()
	if err := prepareElections(ctx, groups, plan); err != nil {
		return err
	}
	defer h.Program.Process.Flush(ctx)()
	resumeWrites, err := h.suspendWrites(ctx, groups)
	defer resumeWrites()
	if err != nil {
		return err
	}
	var announcing sync.WaitGroup
	for _, g := range groups {
		announcing.Go(func() { g.node.AnnounceRestart(ctx) })
	}
	announcing.Wait()

	// The suspension has no deadline of its own: it must last until the process is replaced.
	suspended, abandon := context.WithCancel(context.WithoutCancel(ctx))
	defer abandon()
	timeout := time.AfterFunc(suspendTimeout, abandon)
	records, err := suspend(suspended, groups)
	if !timeout.Stop() {
		return busyError{errors.New("the kernel or a check does not answer")}
	}
	// The checks are repeated, since the agents could still act until they were suspended.
	if err = errors.Join(err, ctx.Err()); err == nil {
		err = errors.Join(h.checkLayouts(plan), firstError(groups, (*group).busy))
	}
	if err != nil {
		return err
	}
	var undo []func()
	defer func() {
		for _, resume := range undo {
			resume()
		}
	}()
	return h.Program.Process.Replace(func() ([]byte, error) {
		if h.stops.Load() > 0 {
			return nil, errors.New("it is stopping")
		}
		r := record{Outcome: outcome, Made: h.Machine.Now(), Detect: h.node.Detect(), Groups: make(map[string]*groupRecord), Clean: h.services.Keeper.CleanProcess()}
		for i, g := range groups {
			// The protocol must make no promise after its record is taken, or the new process would not know of it.
			election, resume := g.node.Suspend()
			records[i].Election = election
			r.Groups[g.name] = &records[i]
			undo = append(undo, resume)
		}
		return r.encode()
	})
}

// suspend stops the checks and the agents until ctx is done, and returns their state. It does so just after a renewal
// of the leases, which leaves the new process the most time.
func suspend(ctx context.Context, groups []*group) ([]groupRecord, error) {
	var steps errgroup.Group
	records := make([]groupRecord, len(groups))
	for _, g := range groups {
		steps.Go(func() error {
			g.cfg.Services.Checks.Suspend(ctx)
			return nil
		})
	}
	_ = steps.Wait()
	if i := slices.IndexFunc(groups, func(g *group) bool { return g.node.Lease().Held }); i >= 0 {
		awaitRenewal(ctx, groups[i].node) // all groups share their heartbeats
	}
	for i, g := range groups {
		steps.Go(func() error {
			state, err := g.agent.Suspend(ctx, election.RestartTimeout)
			if err != nil {
				return g.busyError(err.Error())
			}
			records[i] = groupRecord{
				Layout: config.RestartLayout(g.cfg.settings()), Agent: state, Checks: g.cfg.Services.Checks.Verdict().Checks,
				Accounted: g.vips.Permit.Vacant(), Cloud: g.cloud.Reconciler.Confirmation(), HookStarted: state.Run.Service == dirty.MayRun, UnitsStarted: state.MayRun(),
				HookKilled: g.cfg.Services.Hooks.Killed(),
			}
			return nil
		})
	}
	return records, steps.Wait()
}

// awaitRenewal waits until the lease was just renewed, or else for as long as that should take. A long lease leaves
// enough time anyway.
func awaitRenewal(ctx context.Context, n *election.Node) {
	detect := n.Detect()
	enough := min(detect*72/100, time.Second)
	began := time.Now()
	limit := min(detect/5, suspendTimeout/4)
	for n.Lease().Left < enough && time.Since(began) < limit {
		if !wait.Sleep(ctx, detect/250) {
			return
		}
	}
}

// firstError returns the first error of f among the groups, or nil.
func firstError(groups []*group, f func(*group) error) error {
	for _, g := range groups {
		if err := f(g); err != nil {
			return err
		}
	}
	return nil
}
