package daemon

import (
	"context"
	"errors"
	"fmt"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/events"
	"github.com/vipd/vipd/internal/diag"
)

// api serves the control socket of one group. Its own methods apply to that
// group. Host-wide requests go to the host, whichever socket they arrive on.
type api struct {
	*group
	hostAPI
}

// hostAPI is the part of [control.Daemon] that concerns the host and its membership.
type hostAPI interface {
	control.Tuner
	control.Restarter
	Init(context.Context, control.Founding) (control.Formed, error)
	Join(ctx context.Context, peer, token string) (control.Joined, error)
	Leave(context.Context, control.Leaving) error
	Remove(context.Context, control.Removal) error
	CreateToken(context.Context, control.TokenUse) (control.NewToken, error)
	Tokens(context.Context) ([]control.Token, error)
	RevokeToken(ctx context.Context, id string) error
	Rotate(context.Context) error
	AddWitness(context.Context, control.WitnessPlace) error
	RemoveWitness(context.Context) error
	Reload(context.Context, control.Reload) (control.Reloaded, error)
	LogLevel(context.Context) (control.LogLevel, error)
	SetLogLevel(context.Context, control.LogLevel) error
}

var _ control.Daemon = api{}

func (g *group) api() api { return api{g, g.host} }

// Pause keeps a host from holding the addresses.
func (a api) Pause(ctx context.Context, t control.Target) error {
	return a.setMemberPaused(ctx, t, true)
}

// Resume undoes Pause.
func (a api) Resume(ctx context.Context, t control.Target) error {
	return a.setMemberPaused(ctx, t, false)
}

// setMemberPaused pauses or resumes this host or another member.
func (a api) setMemberPaused(ctx context.Context, t control.Target, paused bool) error {
	if t.Node == "" || t.Node == a.cfg.settings().Node.Name || t.Node == a.node.Status().ID {
		return withExitCode(a.setPaused(ctx, paused))
	}
	return withExitCode(a.node.PauseMember(ctx, t.Node, paused))
}

// setPaused pauses or resumes this host.
func (g *group) setPaused(_ context.Context, paused bool) error {
	g.pausing <- struct{}{}
	defer func() { <-g.pausing }()
	if !paused || !g.node.Paused() { // an earlier release may have ended the last pause
		if err := g.manage(); err != nil {
			return err
		}
	}
	if err := g.node.SetPaused(paused); err != nil {
		return err
	}
	g.agent.Report(agent.PauseChanged{Paused: paused})
	return nil
}

// Freeze disables switchovers in the cluster.
func (a api) Freeze(ctx context.Context) error { return withExitCode(a.node.Freeze(ctx)) }

// Thaw undoes Freeze.
func (a api) Thaw(ctx context.Context) error { return withExitCode(a.node.Thaw(ctx)) }

// Events returns the notable events of this host.
func (a api) Events(_ context.Context, after uint64) ([]events.Event, error) {
	return a.cfg.Events.Notable(after), nil
}

// withExitCode converts an election error to a [control.Error] with an exit
// code.
func withExitCode(err error) error {
	if err == nil {
		return nil
	}
	e := control.ErrorOf(err)
	if errors.Is(err, cluster.ErrNoLeader) {
		e.Code = control.CodeNoLeader
	}
	if _, ok := errors.AsType[*cluster.UnknownError](err); ok {
		e.Code = control.CodeUsage
	}
	return e
}

// Simulate predicts which member would hold in a what-if scenario.
func (a api) Simulate(ctx context.Context, suppose control.Suppose) (control.Forecast, error) {
	s := a.node.StatusOfAll(ctx)
	if s.Cluster == "" || s.Removed {
		return control.Forecast{}, withExitCode(s.NoLeader())
	}
	f, err := agent.Suppose(suppose).Forecast(s)
	if err != nil {
		return control.Forecast{}, withExitCode(err)
	}
	return a.redactor().forecast(forecast(f)), nil
}

// Leader returns the member that holds the addresses.
func (a api) Leader(ctx context.Context) (control.Leader, error) {
	s := a.node.StatusOfAll(ctx)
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
