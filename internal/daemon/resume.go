package daemon

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/preflight"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// This file has the new process's part of `vipd restart`; restart.go has the old one's. The new process finds the VIPs
// bound, the service running and the gates open until their old deadlines. With the old process's record, each group
// continues from that state instead of cleaning up.
//
// A group that cannot use its record starts as after a crash: with a closed gate, without VIPs, and in quarantine. That
// is always safe, so every doubt here leads to it.

// record is what a process passes on to the one that replaces it, which may be of a later release. So fields may only
// be added, and their zero value must be safe.
type record struct {
	Outcome control.Restarted `json:"outcome"` // as far as the old process knows it
	// Made is when the record was written, on the boot clock, which both processes share.
	Made   lease.Instant           `json:"made"`
	Detect time.Duration           `json:"detect"` // in force, which the file may not say
	Groups map[string]*groupRecord `json:"groups"` // by name

	// Clean names the old process if nothing of any service runs on this host, and is otherwise "". Without a quorum,
	// the log cannot say so.
	Clean string `json:"clean,omitempty"`
}

// groupRecord is one group's part of a [record].
type groupRecord struct {
	// Layout describes the group's VIPs, routes and units. The rest is valid only for the same layout.
	Layout string `json:"layout"`
	// Election has the promises and the lease.
	Election election.Record `json:"election"`
	// Agent is the state in which the agent was suspended.
	Agent agent.State `json:"agent"`
	// Checks has the last results of the health checks, so that the host does not begin as unhealthy.
	Checks []health.Result `json:"checks"`
	// Accounted says that no machine outside the cluster has the VIPs, so that the next lease needs no probe.
	Accounted    bool `json:"accounted"`
	HookStarted  bool `json:"hook_started"`  // no hook has stopped the service since its start
	UnitsStarted bool `json:"units_started"` // the same for the units
	// HookKilled is the error of a MASTER hook that was killed, if hooks.ignore_failure hides it from Agent.
	HookKilled string `json:"hook_killed,omitempty"`

	// Cloud is what the cloud has last confirmed about the VIPs.
	Cloud cloud.Confirmation `json:"cloud,omitzero"`
}

func (r record) encode() ([]byte, error) {
	for _, g := range r.Groups {
		if b := &g.Agent.Backoff; !b.Until.IsZero() { // JSON has only the time of day, which may have been set since
			b.Until = time.Now().Add(time.Until(b.Until))
		}
	}
	return json.Marshal(r)
}

// inheritance is the record in the new process. The zero value is that of a process without one.
type inheritance struct {
	record
	until time.Time // when a holder's service stops waiting for the lease
	// settled is closed once the groups have leaders again, or after [uncheckedTimeout]. Until then the gates' programs
	// are not replaced, which is slow. It is nil without a record.
	settled chan struct{}

	mu    sync.Mutex
	taken map[string]bool // the groups that have used their record
}

// load decodes the record of the previous process, if there is one.
func (in *inheritance) load(text []byte, now lease.Instant, log *zap.Logger) {
	if text == nil {
		return
	}
	if err := json.Unmarshal(text, &in.record); err != nil {
		in.record = record{}
		log.Error("cannot read the record of the previous process; starting as after a crash", zap.Error(err))
		return
	}
	in.until = time.Now().Add(in.Made.Sub(now) + election.RestartTimeout + 2*in.Detect)
	in.taken = make(map[string]bool)
	in.settled = make(chan struct{})
}

// take returns the record of a group, only once (Rule "restart"), and only if the group can continue from it.
func (in *inheritance) take(name string, settings *config.Config) *groupRecord {
	in.mu.Lock()
	defer in.mu.Unlock()
	r := in.Groups[name]
	if r == nil || in.taken[name] {
		return nil
	}
	// A group that starts a second time in this process may have made promises that its record lacks.
	in.taken[name] = true
	if r.Layout != config.RestartLayout(settings) {
		return nil
	}
	return r
}

// prepareKernel continues with the gate and the VIPs of the previous process, and returns its record. Without a
// record it arms a closed gate and removes leftover addresses.
func (h *host) prepareKernel(name string, cfg *Config) *groupRecord {
	if r := h.inherited.take(name, cfg.settings()); r != nil {
		err := cfg.Kernel.Adopt(h.inherited.settled)
		if err == nil {
			return r
		}
		cfg.Log.Error("cannot take over the gate; starting as after a crash", zap.Error(err))
	}
	if err := cfg.Kernel.Arm(); err != nil {
		cfg.Log.Error("the gate can't be armed; this host will not hold the VIPs", zap.Error(err), zap.String("hint", hint.Of(err)))
	}
	if err := preflight.CheckNotForeign(cfg.Kernel); err != nil {
		cfg.Log.Warn(err.Error(), zap.String("hint", hint.Of(err)))
	}
	if err := cfg.Kernel.Unbind(); err != nil { // the agent tries again
		cfg.Log.Warn("cannot remove the VIPs that an earlier run may have left", zap.Error(err), zap.String("hint", hint.Of(err)))
	}
	return nil
}

// limitInheritance removes the VIPs of the previous process if the disk keeps the group from opening until the wait for the
// lease is over. Call the result once it has opened: the agent then does that.
func (h *host) limitInheritance(cfg *Config, r *groupRecord) (opened func()) {
	if r == nil {
		return func() {}
	}
	removed := make(chan struct{})
	late := time.AfterFunc(max(time.Until(h.inherited.until), time.Second), func() {
		defer close(removed)
		cfg.Log.Error("the data directory does not open in time; removing the VIPs", zap.Error(cfg.Kernel.Unbind()))
	})
	return func() {
		if !late.Stop() {
			<-removed
		}
	}
}

// uncheckedTimeout is how long the gates may go unchecked after a restart.
const uncheckedTimeout = time.Second

// awaitResumption closes [inheritance.settled] once all groups have a leader again.
func (h *host) awaitResumption(ctx context.Context) error {
	in := &h.inherited
	if in.settled == nil {
		return nil
	}
	defer close(in.settled)
	resumed := func() bool {
		groups := h.all()
		return len(groups) >= len(in.Groups) && !slices.ContainsFunc(groups, func(g *group) bool { return g.node.Resuming() })
	}
	began := time.Now()
	for !resumed() && time.Since(began) < uncheckedTimeout && wait.Sleep(ctx, uncheckedTimeout/100) {
	}
	return nil
}

// election returns the [election.Config].Resume of r, which may be nil.
func (r *groupRecord) election() *election.Record {
	if r == nil {
		return nil
	}
	return &r.Election
}

// resume makes the parts of the group continue from r, which may be nil. It returns the [agent.Config].Resume.
func (g *group) resume(r *groupRecord) *agent.State {
	if r == nil {
		return nil
	}
	state := r.Agent.WithRun(r.HookStarted).Resumed(g.host.inherited.until)
	g.vips.Permit.SetVacant(r.Accounted && time.Now().Before(g.host.inherited.until))
	g.cfg.Services.Checks.Resume(r.Checks)
	g.cfg.Services.Hooks.SetKilled(r.HookKilled)
	g.service.Resume(state.Hook, r.UnitsStarted, r.Checks)
	return &state
}

// Restarted tells the waiting command which groups this host has kept, and whether
// that may still change.
func (h *host) Restarted(context.Context) (control.Restarted, error) {
	in := &h.inherited
	outcome := in.Outcome
	outcome.Node = h.cfg.settings().Node.Name
	outcome.Version = h.Program.Version
	running := h.all()
	waiting := time.Now().Before(in.until)
	for _, name := range slices.Sorted(maps.Keys(in.Groups)) {
		before := in.Groups[name].Agent
		i := slices.IndexFunc(running, func(g *group) bool { return g.name == name })
		if i < 0 {
			if before.Addresses.Complete {
				outcome.Lost = append(outcome.Lost, name)
				outcome.Pending = outcome.Pending || waiting
			}
			continue
		}
		g := running[i]
		now := g.agent.State()
		resuming := g.node.Resuming() || (now.Restart.InProgress() && !g.hasRecordedTerm())
		outcome.Pending = outcome.Pending || (waiting && resuming)
		switch {
		case !before.Addresses.Complete || before.Policy.Bare:
		case now.Lease.Held && now.Addresses.Complete && now.Hook.Since.Equal(before.Hook.Since):
			outcome.Kept = append(outcome.Kept, g.displayName())
			// The history has the same figure, but on slow disks only much later.
			closed := cmp.Or(in.Groups[name].Election.Lease.Until, in.Made)
			outcome.Pause = max(outcome.Pause, control.Millis(g.node.PauseSince(closed)))
		default:
			outcome.Lost = append(outcome.Lost, g.displayName())
		}
	}
	if s := h.node.Status(); in.Groups != nil && s.Cluster != "" && s.Leader.ID == "" {
		outcome.Pending = outcome.Pending || waiting
		outcome.Warnings = append(slices.Clone(outcome.Warnings), "the new process knows no leader: see `vipd status`")
	}
	return outcome, nil
}

// hasRecordedTerm reports whether the group holds in a term that it has begun since the restart, and the history has that.
func (g *group) hasRecordedTerm() bool {
	s := g.agent.State()
	return s.Lease.Held && s.Lease.Term > s.Restart.Term && g.node.Status().History.Last().Term == s.Lease.Term
}
