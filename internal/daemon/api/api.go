// Package api answers the operators: it implements [control.Daemon] and serves the metrics and the status page.
package api

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/drill"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/readiness"
	"github.com/vipd/vipd/internal/daemon/supervisor"
	"github.com/vipd/vipd/internal/daemon/thirdvote"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
)

// Host answers the requests that concern the host and its membership. All fields are required.
type Host struct {
	Reloader
	control.Restarter
	control.Comparer
	Cluster   *election.Node        // of the default group
	File      func() *config.Config // of all groups
	Groups    func() []*Group       // those that run, the default group first
	Active    func() []string       // the names of the named groups that are not dormant
	Shared    func() feature.List   // the host's features
	Witnesses *thirdvote.Keeper
	IsVIP     func(netip.Addr) bool
	Ending    <-chan struct{} // closed when the session ends
	Version   string
	Started   time.Time
	Level     zap.AtomicLevel
	Log       *zap.Logger

	CheckNoOtherOwner func() error                // fails if another machine has a VIP, or is about to take it
	Vouch             func()                      // spares the first leases that check
	CheckClean        func(context.Context) error // fails if this host must not leave

	TakeOver func(ctx context.Context, member string) error // in a pair, on the word that a member is off
	// TakeOverIdle gets a pair in the mode available a leader for `vipd service start`.
	TakeOverIdle func(context.Context)
}

// Reloader changes the configuration.
type Reloader interface {
	control.Tuner
	control.MemberReloader
	control.ReloadPlanner
	Reload(context.Context, control.Reload) (control.Reloaded, error)
}

// Group serves the control socket of one group. Its own methods apply to that group. Host-wide requests go to the
// Host, whichever socket they arrive on. All fields are required.
type Group struct {
	*Host
	Name      string
	Node      *election.Node
	Agent     *agent.Agent
	Settings  func() *config.Config
	Features  func() feature.List
	Service   *supervisor.Group
	Driller   *drill.Runner
	Readiness *readiness.Group
	Monitor   *health.Monitor
	Recorder  *events.Recorder
	Log       *zap.Logger
}

var _ interface {
	control.Daemon
	control.Tuner
	control.Restarter
	control.Comparer
	control.MemberReloader
	control.ReloadPlanner
	control.PortTester
	control.StopConfirmer
	control.Maintainer
} = (*Group)(nil)

func (g *Group) redactor() control.Redactor { return g.Settings().Redact() }

// Pause keeps a host from holding the addresses.
func (g *Group) Pause(ctx context.Context, t control.Target) error {
	return g.setMemberPaused(ctx, t, true)
}

// Resume undoes Pause.
func (g *Group) Resume(ctx context.Context, t control.Target) error {
	return g.setMemberPaused(ctx, t, false)
}

// setMemberPaused pauses or resumes this host or another member.
func (g *Group) setMemberPaused(ctx context.Context, t control.Target, paused bool) error {
	if t.Node == "" || t.Node == g.Settings().Node.Name || t.Node == g.Node.Status().ID {
		return feature.WithExitCode(g.Service.SetPaused(ctx, paused))
	}
	return feature.WithExitCode(g.Node.PauseMember(ctx, t.Node, paused))
}

// Freeze disables switchovers in the cluster.
func (g *Group) Freeze(ctx context.Context) error {
	return feature.WithExitCode(g.Node.Orders.Freeze(ctx))
}

// Thaw undoes Freeze.
func (g *Group) Thaw(ctx context.Context) error { return feature.WithExitCode(g.Node.Orders.Thaw(ctx)) }

// Events returns the notable events of this host.
func (g *Group) Events(_ context.Context, after uint64) ([]events.Event, error) {
	return g.Recorder.Notable(after), nil
}

// Simulate predicts which member would hold in a what-if scenario.
func (g *Group) Simulate(ctx context.Context, suppose control.Suppose) (control.Forecast, error) {
	s := g.withSilentMembers(g.awaitAnswers(ctx))
	if s.Cluster == "" || s.Removed {
		return control.Forecast{}, feature.WithExitCode(s.NoLeader())
	}
	f, err := agent.Suppose(suppose).ForecastWith(s, g.Readiness.Foresee)
	if err != nil {
		return control.Forecast{}, feature.WithExitCode(err)
	}
	return g.redactor().Forecast(publicForecast(f)), nil
}

// Leader returns the member that holds the addresses.
func (g *Group) Leader(ctx context.Context) (control.Leader, error) {
	s := g.Node.StatusOfAll(ctx)
	h, holds := s.Holder()
	if !holds {
		return control.Leader{}, noHolderError(s)
	}
	return control.Leader{Name: h.Name, ID: h.ID, Address: h.Address, Term: s.Term}, nil
}

func noHolderError(s cluster.Status) error {
	if s.Unanswered() && !s.Leader.Witness && !s.Removed {
		return diag.HolderUnknown(s.Leader.Name).Err()
	}
	e := control.ErrorOf(s.NoLeader())
	if s.Leader.ID != "" && !s.Removed {
		e = &control.Error{Message: fmt.Sprintf("nobody is known to hold the VIPs: %s %s", s.Leader.Name, s.WhyLeader()), Advice: "`vipd status` shows who could"}
	}
	e.Code = control.CodeNoLeader
	return e
}
