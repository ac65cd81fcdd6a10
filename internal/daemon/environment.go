package daemon

import (
	"context"
	"errors"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/restore"
	"github.com/vipd/vipd/internal/hint"
)

// Environment supplies the sessions of one group with what is outside the process, and owns what outlives
// a session.
type Environment interface {
	// Equip returns the Config of the next session. begun says whether this host has started the log of a
	// named group before; see [election.Node.HasBegun].
	Equip(ctx context.Context, begun bool) (Config, error)
	// Opened is called before the session runs, and Ended when it is over or could not be opened.
	Opened(*Session)
	Ended(error)
	// Close is called after the last session.
	Close()
}

// runSessions runs the sessions of one group in turn, and closes env. A new one starts after a drill has stopped
// vipd and, in the default group, after the host has left its cluster or must discard its logs. h is nil for the default group, each of whose
// sessions opens a host.
func runSessions(ctx context.Context, env Environment, h *host, g cluster.GroupInfo) error {
	defer env.Close()
	open := Open
	if h != nil {
		open = func(cfg Config) (*Session, error) { return h.openNamedGroup(g, cfg) }
	}
	var previous Previous
	for {
		cfg, err := env.Equip(ctx, h == nil || h.node.HasBegun(g))
		if err != nil {
			return err
		}
		cfg.Previous = previous
		s, err := open(cfg)
		if err == nil {
			env.Opened(s)
			err = s.Run(ctx)
		}
		env.Ended(err)
		switch drill, stopped := errors.AsType[*RehearsedError](err); {
		case stopped && ctx.Err() != nil:
			return nil
		case stopped:
			previous.Rehearsed = drill.Steps
		case h == nil && errors.Is(err, restore.ErrDiverged) && ctx.Err() == nil:
			cfg.Log.Warn(err.Error())
		case h == nil && errors.Is(err, election.ErrLeft):
			cfg.Log.Info("this host belongs to no cluster now", zap.String("hint", hint.Of(cluster.ErrNotMember)))
			previous.Left = true
		default:
			return err
		}
	}
}

// takePart runs the sessions of a named group until ctx is done, the group stops, or it fails.
func (h *host) takePart(ctx context.Context, g cluster.GroupInfo) error {
	env, err := h.Environment(ctx, h.cfg.settings().In(g.Name))
	if err != nil {
		return err
	}
	return runSessions(ctx, env, h, g)
}
