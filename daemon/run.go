package daemon

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	systemd "github.com/coreos/go-systemd/v22/daemon"
	"go.uber.org/zap"

	"github.com/vipd/vipd/azure"
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/daemon/internal/resources"
	"github.com/vipd/vipd/election/beat"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/link"
	"github.com/vipd/vipd/events"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/event"
	"github.com/vipd/vipd/ping"
	"github.com/vipd/vipd/trust"
	"github.com/vipd/vipd/vip"
)

// Run runs vipd until ctx is done. Before it returns, the service is stopped,
// the lease is handed over and the VIPs are removed. If this host leaves its
// cluster, Run continues without one. level and json control the level and
// format of log; operators can change both at run time.
func Run(ctx context.Context, cfg *config.Config, version string, log *zap.Logger, level zap.AtomicLevel, json *atomic.Bool) error {
	machine := datadir.MachineID()
	if machine == "" {
		log.Warn(ErrNoMachineID.Error(), zap.String("hint", hint.Of(ErrNoMachineID)))
	}
	base := Config{
		Version: version, Started: time.Now(), Level: level, JSON: json, Machine: machine, Now: boottime, Alarm: beat.KernelAlarm, LostSize: ping.LostSize,
		Dial: link.DialFrom(cfg.Node.Address.Addr()), Wire: trust.TLS{Now: time.Now},
	}
	whole := base
	ctx, whole.Terminate = context.WithCancel(ctx)
	defer whole.Terminate()
	var monitor resources.Monitor
	go monitor.Run(ctx, cfg.DataDir, log) // not awaited: it may hang with the disk
	whole.Shortages = monitor.Warnings
	if cfg.ScheduledEvents {
		whole.Azure = azure.NewMetadata()
	}
	whole.Notify = func(state string) {
		_, _ = systemd.SdNotify(false, state) // without systemd this call does nothing
	}
	whole.Settings = new(atomic.Pointer[config.Config])
	defer keepScriptRunner(ctx, whole.Settings)()
	whole.Store = (&stores{file: func() string { return whole.Settings.Load().Witness.CredentialsFile }}).object
	whole.TakePart = func(ctx context.Context, s *Session, g cluster.Group) error {
		part := base
		part.Cluster, part.Group, part.Notify = s, g, func(string) {}
		part.Settings, part.Store = new(atomic.Pointer[config.Config]), whole.Store
		return runInstance(ctx, namedGroupInstance{g}, part, s.group.cfg.settings().In(g.Name), log)
	}
	return runInstance(ctx, hostInstance{}, whole, cfg, log)
}

// runInstance runs the sessions of one group, and owns what outlives them: the
// events, the control socket, the public ports and the scripts.
func runInstance(ctx context.Context, in instance, base Config, cfg *config.Config, log *zap.Logger) error {
	recorder := events.NewRecorder(cfg.Redact())
	log = log.WithOptions(zap.WrapCore(recorder.Beside)).With(in.logFields()...)
	if base.Cluster == nil {
		base.Notify = onFirstReady(base.Notify, func() {
			event.Started.Info(log, zap.String("node", cfg.Node.Name), zap.Stringer("address", cfg.Node.Address), zap.String("version", base.Version))
		})
	}
	file := filepath.Join(cfg.DataDir, eventsFile)
	restoreEvents(recorder, file, log)
	socket, err := control.Claim(cfg.Socket)
	if err != nil {
		return err
	}
	defer func() { _ = socket.Unlock() }() // process exit releases the lock anyway
	if err := clearRoutes(vip.Config{Instance: cfg.Socket}); err != nil {
		log.Warn("cannot remove the routes that an earlier run left", zap.Error(err))
	}
	operators, err := socket.Listen(log)
	if err != nil {
		return err
	}
	defer operators.Close()
	session := new(atomic.Pointer[group]) // the running group; nil between sessions
	public := ports{probe: openProbe(ctx, cfg.Probe.Listen, session, log)}
	in.openPorts(ctx, &public, cfg, session, recorder, log)
	defer public.close()
	base.Settings.Store(cfg)
	base.Read, base.Listen = cfg.Reread, public.reopen
	base.Fit = func(ctx context.Context, next *config.Config) error {
		return errors.Join(validateOnHost(ctx, next), tryPorts(ctx, base.Settings.Load(), next))
	}
	base.Log, base.Events = log, recorder
	base.Scripts, base.Probers = hooks.NewRunner(cfg.Hooks, log), &public.probe.probers
	base.Serve = func(ctx context.Context, d control.Daemon) error {
		listener, err := operators.Share()
		if err != nil {
			return err
		}
		return control.Serve(ctx, listener, d, log)
	}
	defer startEventFile(ctx, recorder, file, log)()
	defer startEventHook(ctx, recorder, base.Scripts, log)()
	return runSessions(ctx, in, base, public.probe, session)
}

// onFirstReady returns notify, extended to call ready when the daemon first reports that it is ready.
func onFirstReady(notify func(state string), ready func()) func(string) {
	once := sync.OnceFunc(ready)
	return func(state string) {
		notify(state)
		if state == systemd.SdNotifyReady {
			once()
		}
	}
}

// runSessions runs sessions in turn. A new one starts after the host has left
// its cluster, or after a drill has stopped vipd. probe serves load balancers
// throughout.
func runSessions(ctx context.Context, in instance, cfg Config, probe *probe, present *atomic.Pointer[group]) error {
	for {
		now := cfg.settings()
		k := newKernel(now.VIP, cfg.Log)
		cfg.Kernel, cfg.Monitor = k, health.NewMonitor(slices.Concat(now.Checks, probe.checks()), cfg.Log)
		err := in.runSession(ctx, cfg, k, present)
		drill, rehearsed := errors.AsType[*RehearsedError](err)
		switch {
		case rehearsed && ctx.Err() != nil:
			return nil //nolint:nilerr // the error only says that the drill is over
		case rehearsed:
			cfg.Rehearsed = drill.Steps
		case in.survives(err):
			cfg.Log.Info("this host belongs to no cluster now", zap.String("hint", hint.Of(cluster.ErrNotMember)))
			cfg.Left = true
		default:
			return err
		}
	}
}

// escalateShutdown forwards each further signal to [Session.Stop], which then
// stops faster. If the whole host is shutting down, it escalates without
// waiting for a signal: systemd stops the service at the same time as vipd, so
// draining would be pointless.
func (h *host) escalateShutdown() {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	defer signal.Stop(signals)
	shutsDown := health.IsShuttingDown(context.Background())
	if shutsDown {
		h.cfg.Log.Info("the host is being shut down")
		h.stop()
	}
	for {
		select {
		case s := <-signals:
			if shutsDown && s == syscall.SIGTERM {
				continue // systemd's own, after [Config.Terminate]
			}
			h.cfg.Log.Warn("received another stop signal; stopping faster")
			h.stop()
		case <-h.main.ending:
			return
		}
	}
}
