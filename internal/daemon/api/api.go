// Package api answers the operators: it handles the routes of the control socket, and serves the metrics and the status page.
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

// HostServer answers the requests that concern the host and its membership. All fields are required.
type HostServer struct {
	Reloader
	Restarter
	Comparer
	Cluster   *election.Node        // of the default group
	File      func() *config.Config // of all groups
	Groups    func() []*GroupServer // those that run, the default group first
	Active    func() []string       // the names of the named groups that are not dormant
	Shared    func() feature.List   // the host's features
	Witnesses *thirdvote.Provider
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
	Reload(context.Context, control.Reload) (control.Reloaded, error)
	ReloadMember(context.Context, control.MemberReload) (control.MemberReloaded, error)
	PlanReload(context.Context) (control.ReloadPlan, error)
	SetDetect(context.Context, control.Detect) error
}

// Restarter replaces the process.
type Restarter interface {
	Restart(context.Context, control.Restart) (control.Restarted, error)
	Restarted(context.Context) (control.Restarted, error)
}

// Comparer compares the hosts' configurations.
type Comparer interface {
	Diff(context.Context) (control.Diff, error)
}

// GroupServer serves the control socket of one group. Its own methods apply to that group. Host-wide requests go to the
// Host, whichever socket they arrive on. All fields are required.
type GroupServer struct {
	*HostServer
	Name      string
	Node      *election.Node
	Agent     *agent.Agent
	Settings  func() *config.Config
	Features  func() feature.List
	Service   *supervisor.Supervisor
	Driller   *drill.Runner
	Readiness *readiness.GroupCheck
	Monitor   *health.Monitor
	Recorder  *events.Recorder
	Log       *zap.Logger
}

// Handlers returns a handler for each route of the control socket.
func (g *GroupServer) Handlers() []control.Handler {
	return []control.Handler{
		control.GetStatus.Handle(g.Status),
		control.GetLeader.Handle(g.Leader),
		control.GetHistory.Handle(g.History),
		control.GetSimulate.Handle(g.Simulate),
		control.GetEvents.Handle(g.Events),
		control.GetEvidence.Handle(g.Evidence),
		control.GetDrills.Handle(g.Drills),
		control.GetTokens.Handle(g.Tokens),
		control.GetWitness.Handle(g.Witness),
		control.GetDiff.Handle(g.Diff),
		control.GetRestart.Handle(g.Restarted),
		control.GetLogLevel.Handle(g.LogLevel),

		control.PostInit.Handle(g.Init),
		control.PostJoin.Handle(func(ctx context.Context, a control.JoinArguments) (control.Joined, error) {
			return g.Join(ctx, a.Peer, a.Token)
		}),
		control.PostLeave.Handle(g.Leave),
		control.PostRemove.Handle(g.Remove),
		control.PostTokenCreate.Handle(g.CreateToken),
		control.PostTokenRevoke.Handle(func(ctx context.Context, a control.RevokeArguments) error {
			return g.RevokeToken(ctx, a.ID)
		}),
		control.PostWitnessAdd.Handle(g.AddWitness),
		control.PostWitnessRemove.Handle(g.RemoveWitness),
		control.PostRotate.Handle(g.Rotate),

		control.PostTransfer.Handle(g.Transfer),
		control.PostDrill.Handle(g.Drill),
		control.PostPause.Handle(g.Pause),
		control.PostResume.Handle(g.Resume),
		control.PostFreeze.Handle(g.Freeze),
		control.PostThaw.Handle(g.Thaw),
		control.PostServiceStop.Handle(g.StopService),
		control.PostServiceStart.Handle(g.StartService),
		control.PostServiceUnmanage.Handle(g.UnmanageService),
		control.PostConfirmStopped.Handle(g.ConfirmStopped),
		control.PostTestPorts.Handle(g.TestPorts),

		control.PostReload.Handle(g.Reload),
		control.PostReloadMember.Handle(g.ReloadMember),
		control.PostReloadPlan.Handle(func(ctx context.Context, _ control.NoArguments) (control.ReloadPlan, error) {
			return g.PlanReload(ctx)
		}),
		control.PostDetect.Handle(g.SetDetect),
		control.PostRestart.Handle(g.Restart),
		control.PostLogLevel.Handle(g.SetLogLevel),
	}
}

func (g *GroupServer) redactor() control.Redactor { return g.Settings().Redact() }

// Pause keeps a host from holding the addresses.
func (g *GroupServer) Pause(ctx context.Context, t control.Target) error {
	return g.setMemberPaused(ctx, t, true)
}

// Resume undoes Pause.
func (g *GroupServer) Resume(ctx context.Context, t control.Target) error {
	return g.setMemberPaused(ctx, t, false)
}

// setMemberPaused pauses or resumes this host or another member.
func (g *GroupServer) setMemberPaused(ctx context.Context, t control.Target, paused bool) error {
	if t.Node == "" || t.Node == g.Settings().Node.Name || t.Node == g.Node.Status().ID {
		return feature.WithExitCode(g.Service.SetPaused(ctx, paused))
	}
	return feature.WithExitCode(g.Node.PauseMember(ctx, t.Node, paused))
}

// Freeze disables switchovers in the cluster.
func (g *GroupServer) Freeze(ctx context.Context) error {
	return feature.WithExitCode(g.Node.Orders.Freeze(ctx))
}

// Thaw undoes Freeze.
func (g *GroupServer) Thaw(ctx context.Context) error {
	return feature.WithExitCode(g.Node.Orders.Thaw(ctx))
}

// Events returns the notable events of this host.
func (g *GroupServer) Events(_ context.Context, after uint64) (control.EventLines, error) {
	return g.Recorder.Notable(after), nil
}

// Simulate predicts which member would hold in a what-if scenario.
func (g *GroupServer) Simulate(ctx context.Context, suppose control.Suppose) (control.Forecast, error) {
	s := g.Node.WithSilentMembers(g.awaitAnswers(ctx))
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
func (g *GroupServer) Leader(ctx context.Context) (control.Leader, error) {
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
