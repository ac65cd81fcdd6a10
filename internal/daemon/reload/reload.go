// Package reload applies a changed configuration file to all groups, or to none.
package reload

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/lanwatch"
	"github.com/vipd/vipd/internal/daemon/placement"
	"github.com/vipd/vipd/internal/daemon/supervisor"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// Reloader applies the configuration file to all groups on this host. All exported fields are required.
type Reloader struct {
	Cluster      *election.Node        // of the default group
	File         func() *config.Config // the running configuration
	Read         func() (*config.Config, error)
	Fit          func(context.Context, *config.Config) error // validates a file against this host
	Groups       func() []*Target                            // the default group first
	Stopping     func() bool
	StaticRoutes func() ([]string, error)
	Duplicates   lanwatch.Duplicates
	Devices      *fence.Watcher
	TryProbe     func(context.Context, health.Probe) error // runs it once
	Publish      func(context.Context)                     // tells the other hosts of a change; may wait a second
	Listings     Listings
	Lock         placement.Lock
	Log          *zap.Logger

	pending    atomic.Pointer[diag.Diagnostic] // about unapplied changes in the file; nil if there are none
	fileDetect atomic.Int64                    // the detect in the file when it was last read
}

// Target is what a reload changes in one group. All fields are required.
type Target struct {
	Name        string
	Node        *election.Node
	Current     *atomic.Pointer[config.Config]
	VIPs        *placement.Placer
	Service     *supervisor.Supervisor
	Features    func() feature.List
	Monitor     *health.Monitor
	Listen      func(ctx context.Context, next *config.Config) ([]health.Check, error) // moves the ports
	Restartable bool                                                                   // the host outlives the group, so a reload may stop it and start it again
	Stopping    func() bool
	StopOnce    func()
	Log         *zap.Logger
	Level       zap.AtomicLevel
	JSON        *atomic.Bool
}

// Features returns the loops that follow the file and the cluster's detect. Call it before the first reload.
func (h *Reloader) Features() feature.List {
	h.fileDetect.Store(int64(h.File().Detect))
	return feature.List{
		{Name: "configuration file", Run: h.watchFile, Diagnose: h.pendingDiagnostics, Measure: func(_ cluster.Status, s *control.Scrape) {
			s.Pending = h.pending.Load() != nil
		}},
		{Name: "witness.url", Diagnose: func(s cluster.Status) []diag.Diagnostic { return h.witnessDiagnostics(h.File(), s) }},
		{Name: "reload of all hosts", Route: h.route},
		{Name: "detect", Run: h.followDetect, Diagnose: feature.Local(h.detectDiagnostics)},
	}
}

// Reload applies the current configuration file to all groups, or changes
// nothing and returns all reasons. Concurrent calls are serialized, and each
// reads the file afresh.
func (h *Reloader) Reload(ctx context.Context, r control.Reload) (control.Reloaded, error) {
	end, err := h.Lock.Begin(ctx)
	if err != nil {
		return control.Reloaded{}, err
	}
	answer, err := h.reloadLocked(ctx, r.DryRun)
	end()
	if err != nil {
		return control.Reloaded{}, Refusal(err)
	}
	if !r.DryRun && len(answer.Changes) > 0 {
		h.Publish(ctx)
	}
	return answer, nil
}

func (h *Reloader) reloadLocked(ctx context.Context, dryRun bool) (control.Reloaded, error) {
	next, err := h.ReadFile()
	if err != nil {
		return control.Reloaded{}, err
	}
	answer, err := h.ReloadWith(ctx, next, config.Difference(h.File(), next), dryRun)
	if err == nil && dryRun {
		_, failures := h.outlooks(ctx, next)
		answer.Warnings = append(answer.Warnings, slices.Concat(h.interruptions(next), failures)...)
	}
	return answer, err
}

// ReloadWith validates and applies next. The caller holds [Reloader.Lock].
func (h *Reloader) ReloadWith(ctx context.Context, next *config.Config, changes []config.Change, dryRun bool) (control.Reloaded, error) {
	if err := h.validate(ctx, next, changes); err != nil {
		return control.Reloaded{}, err
	}
	return h.reloadValid(ctx, next, changes, dryRun)
}

// reloadValid applies a file that has been validated.
func (h *Reloader) reloadValid(ctx context.Context, next *config.Config, changes []config.Change, dryRun bool) (control.Reloaded, error) {
	answer := control.Reloaded{File: next.File, Changes: SettingsOf(changes), Warnings: []string{}}
	if !dryRun && len(changes) > 0 {
		// The routes are listed before the change, so that those that it removes can be named afterwards.
		lostRoutes := h.watchStaticRoutes(next)
		warnings, err := h.apply(ctx, h.Groups(), next)
		if err != nil {
			return control.Reloaded{}, err
		}
		answer.Warnings = append(answer.Warnings, slices.Concat(warnings, lostRoutes())...)
	}
	if !dryRun {
		h.Devices.Recheck() // a params_file may have changed
	}
	if !dryRun || len(changes) == 0 {
		h.pending.Store(nil)
	}
	answer.Warnings = append(answer.Warnings, h.advice(ctx, next)...)
	for _, d := range h.previewDisputes(next) {
		answer.Warnings = append(answer.Warnings, hint.Text(d))
	}
	return answer, nil
}

// advice returns the warnings about a file that this host accepts.
func (h *Reloader) advice(ctx context.Context, next *config.Config) []string {
	found := append(h.detectDiagnostics(), h.witnessDiagnostics(next, h.Cluster.Status())...)
	groups := h.Groups()
	for _, g := range groups {
		found = slices.Concat(found, g.Service.MissingTargets(next), g.Service.HookWarnings(next.In(g.Name)))
	}
	return diag.Lines(append(found, groups[0].Service.UnitWarnings(ctx, next)...))
}

// SettingsOf converts changes for an answer.
func SettingsOf(changes []config.Change) (all []control.Setting) {
	for _, c := range changes {
		all = append(all, control.Setting{Key: c.Key, From: c.From, To: c.To})
	}
	return all
}

// Refusal converts err to the error of a rejected reload, listing all reasons.
func Refusal(err error) error {
	var reasons []string
	for _, reason := range flatten(err) {
		reasons = append(reasons, withHint(reason.Error(), hint.Of(reason)))
	}
	if errors.Is(err, ErrRollback) {
		return &control.Error{Message: "the reload has failed, and could not be undone completely", Details: strings.Join(reasons, "\n\n"), Code: control.CodeFailed}
	}
	return &control.Error{
		Message: "nothing was changed: the daemon can't apply the configuration", Details: strings.Join(reasons, "\n\n"), Code: control.CodeUsage,
	}
}

func withHint(text, advice string) string {
	if advice == "" {
		return text
	}
	return text + "\nhint: " + advice
}

// flatten returns the errors that [errors.Join] has joined.
func flatten(err error) []error {
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return []error{err}
	}
	var all []error
	for _, e := range joined.Unwrap() {
		all = append(all, flatten(e)...)
	}
	return all
}

// watchFile checks every minute whether the configuration file differs from the
// running configuration. Otherwise an unapplied change would go unnoticed until
// the next restart, when a mistake in it would stop vipd from starting.
func (h *Reloader) watchFile(ctx context.Context) error {
	for wait.Sleep(ctx, wait.Coalesced(time.Minute)) {
		settings := h.File()
		if pending := pendingChanges(settings, h.ReadFile); settings == h.File() {
			h.pending.Store(pending)
		}
	}
	return nil
}

// pendingChanges says how the file differs from the running configuration, or returns nil.
func pendingChanges(now *config.Config, read func() (*config.Config, error)) *diag.Diagnostic {
	next, err := read()
	if err != nil {
		return new(diag.ConfigInvalid(now.File))
	}
	var keys []string
	for _, c := range config.Difference(now, next) {
		keys = append(keys, c.Key)
	}
	if len(keys) == 0 {
		return nil
	}
	return new(diag.ConfigPending(now.File, keys))
}

func (h *Reloader) pendingDiagnostics(cluster.Status) []diag.Diagnostic {
	if d := h.pending.Load(); d != nil {
		return []diag.Diagnostic{*d}
	}
	return nil
}
