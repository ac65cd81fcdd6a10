package daemon

import (
	"context"
	"errors"
	"sync/atomic"

	"go.uber.org/zap"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/events"
)

// instance constructs what differs between the host, with its default group, and a named group.
type instance interface {
	logFields() []zap.Field
	// openPorts adds the ports that only this kind of instance has.
	openPorts(ctx context.Context, p *ports, cfg *config.Config, present *atomic.Pointer[group], recorder *events.Recorder, log *zap.Logger)
	// runSession locks the data directory and then runs a session. Only then may
	// the session touch the kernel: until then the VIPs and the gate may belong
	// to another daemon.
	runSession(ctx context.Context, cfg Config, k *kernel, present *atomic.Pointer[group]) error
	// survives reports whether err says that the host has left its cluster, and another session follows.
	survives(err error) bool
}

type hostInstance struct{}

func (hostInstance) logFields() []zap.Field { return nil }

func (hostInstance) openPorts(ctx context.Context, p *ports, cfg *config.Config, present *atomic.Pointer[group], recorder *events.Recorder, log *zap.Logger) {
	p.admin = openAdmin(ctx, cfg.Admin, present, recorder, log)
}

func (hostInstance) runSession(ctx context.Context, cfg Config, _ *kernel, present *atomic.Pointer[group]) (err error) {
	if cfg.Listener, err = listen(ctx, cfg.settings().Node.Address); err != nil {
		return cannotListen(err)
	}
	if cfg.Disk, err = datadir.Open(cfg.settings().DataDir, cfg.Log); err != nil {
		return errors.Join(err, cfg.Listener.Close())
	}
	s, err := Open(cfg)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, s.group.host.escalateShutdown)()
	return runAsPresent(ctx, s, present)
}

func (hostInstance) survives(err error) bool { return errors.Is(err, election.ErrLeft) }

type namedGroupInstance struct{ group cluster.Group }

func (n namedGroupInstance) logFields() []zap.Field {
	return []zap.Field{zap.String("group", n.group.Name)}
}

func (namedGroupInstance) openPorts(context.Context, *ports, *config.Config, *atomic.Pointer[group], *events.Recorder, *zap.Logger) {
}

func (n namedGroupInstance) runSession(ctx context.Context, cfg Config, k *kernel, present *atomic.Pointer[group]) (err error) {
	shared := cfg.Cluster.group.cfg.Kernel.(*kernel) // the host watches the kernel for all groups
	k.watched = shared.changes
	k.ListWith(shared.Binder)
	if cfg.Disk, err = datadir.OpenGroup(cfg.settings().DataDir, cfg.Cluster.Node().HasBegun(n.group), cfg.Log); err != nil {
		return err
	}
	s, err := Open(cfg)
	if err != nil {
		return err
	}
	return runAsPresent(ctx, s, present)
}

func (namedGroupInstance) survives(error) bool { return false }

func runAsPresent(ctx context.Context, s *Session, present *atomic.Pointer[group]) error {
	present.Store(s.group)
	defer present.Store(nil)
	return s.Run(ctx)
}
