package main

import (
	"context"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/wait"
)

// nonFatalSignals returns the signals that terminate a process by default, but are not
// sent for that purpose (signal(7)).
func nonFatalSignals() []os.Signal {
	return []os.Signal{
		syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGALRM, syscall.SIGVTALRM, syscall.SIGIO, syscall.SIGXCPU,
		syscall.SIGPIPE, // the reader of the log is gone; the log counts the lost lines
		syscall.SIGXFSZ, // a file has reached its limit; the write fails too
	}
}

// signals holds those that the daemon has not handled yet.
type signals chan os.Signal

// catchSignals keeps the signals of [nonFatalSignals] from terminating the daemon, which would cost the lease.
func catchSignals() signals {
	incoming := make(signals, 16)
	signal.Notify(incoming, nonFatalSignals()...)
	return incoming
}

// shield ignores the same signals. Unlike a handler, that lasts across execve(2).
func (incoming signals) shield() (undo func()) {
	signal.Ignore(nonFatalSignals()...)
	return func() { signal.Notify(incoming, nonFatalSignals()...) }
}

// handle handles the signals so far, and all later ones. SIGHUP calls reload.
// SIGQUIT passes the stacks of all goroutines to quit, and then cancels the
// returned context. Child processes keep the default handling.
func (incoming signals) handle(ctx context.Context, log *zap.Logger, reload func(context.Context), quit func(stacks []byte)) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	signal.Notify(incoming, syscall.SIGQUIT)
	hangups := wait.NewSignal() // signals during a reload cause one more
	go func() {
		for range hangups {
			reload(ctx)
		}
	}()
	go func() {
		for received := range incoming {
			switch received {
			case syscall.SIGPIPE:
			case syscall.SIGQUIT:
				quit(goroutines())
				cancel()
			case syscall.SIGHUP:
				hangups.Send()
			default:
				log.Warn("a signal is ignored", zap.Stringer("signal", received))
			}
		}
	}()
	return ctx
}

// reloadOnHangup returns a function that does what `vipd reload` does, and logs the result.
func reloadOnHangup(cfg *config.Config, log *zap.Logger) func(context.Context) {
	daemon := control.NewClient(cfg.Socket, config.Unit(cfg.Name))
	return func(ctx context.Context) {
		reloaded, err := control.PostReload.Call(ctx, daemon, control.Reload{})
		if err != nil { // without the details, which quote lines of the file
			log.Error("SIGHUP: the reload failed", zap.String("error", control.ErrorOf(err).Message),
				zap.String("hint", "`"+config.Command("vipd reload", cfg.File)+"` shows the reasons"))
			return
		}
		log.Info("SIGHUP: configuration reloaded", zap.Int("changes", len(reloaded.Changes)), zap.Strings("warnings", reloaded.Warnings))
	}
}

// goroutines returns the stacks of all goroutines.
func goroutines() []byte {
	const most = 4 << 20 // bytes
	stacks := make([]byte, most)
	return stacks[:runtime.Stack(stacks, true)]
}
