package leftover

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/wait"
)

const (
	// returnTimeout is how long the next daemon has to take over while systemd tries to start one. That daemon stops the
	// service itself, and can also tell the other hosts.
	returnTimeout = 5 * time.Second
	pollInterval  = 50 * time.Millisecond
)

// Stop stops the services in the list at path, as soon as it is clear that the daemon of unit does not return. It gives
// way to a new daemon at any time, and does nothing while another call has the list. It logs what does not stop.
func Stop(ctx context.Context, path, unit string, host services.Systemd, log *zap.Logger) error {
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer file.Close()
	if err := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB); errors.Is(err, unix.EWOULDBLOCK) {
		return nil
	}
	var groups map[string]*Service
	if err := json.NewDecoder(file).Decode(&groups); err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		for isAt(file, path) {
			if !wait.Sleep(ctx, pollInterval) {
				return
			}
		}
	}()
	awaitEnd(ctx, host, unit)
	if !isAt(file, path) {
		return nil
	}
	log.Warn("vipd has died and has not returned, so its service is stopped", zap.String("hint", "`journalctl -u "+unit+"` says why"))
	stopAll(ctx, groups, unit, host, log)
	if ctx.Err() != nil || !isAt(file, path) {
		return nil
	}
	return os.Remove(path)
}

// isAt reports whether an open file still has that path.
func isAt(file *os.File, path string) bool {
	open, err := file.Stat()
	present, missing := os.Stat(path)
	return err == nil && missing == nil && os.SameFile(open, present)
}

// awaitEnd waits until systemd no longer tries to start the unit, for at most returnTimeout.
func awaitEnd(ctx context.Context, host services.Systemd, unit string) {
	ctx, cancel := context.WithTimeout(ctx, returnTimeout)
	defer cancel()
	for wait.Sleep(ctx, 2*pollInterval) {
		if s, err := host.State(ctx, unit); err == nil && s.Stopped() {
			return
		}
	}
}

// stopAll stops the groups at the same time, as the daemon does.
func stopAll(ctx context.Context, groups map[string]*Service, unit string, host services.Systemd, log *zap.Logger) {
	startRunner := sync.OnceFunc(func() { // it stops together with the daemon's unit
		ctx, cancel := context.WithTimeout(ctx, returnTimeout)
		defer cancel()
		_ = host.Start(ctx, "vipd-scripts"+strings.TrimPrefix(unit, "vipd")) // otherwise the hooks run in the sandbox
	})
	var stopping sync.WaitGroup
	for name, s := range groups {
		stopping.Go(func() {
			if s.needsRunner() {
				startRunner()
			}
			c := s.config(name)
			log := log.With(zap.String("group", name))
			err := errors.Join(runHooks(ctx, c.Hooks, log), s.stopItems(ctx, c, host, log))
			if err != nil && ctx.Err() == nil {
				log.Error("the service may still run on this host", zap.Error(err), zap.String("hint", "stop it, or start vipd"))
			}
		})
	}
	stopping.Wait()
}

func (s *Service) needsRunner() bool {
	hasScripts := len(s.Hooks.Notify)+len(s.Hooks.States) > 0
	for _, item := range s.Items {
		hasScripts = hasScripts || item.OCF != nil
	}
	return hasScripts && !s.Sandboxed && os.Geteuid() == 0
}

// runHooks runs the hooks of a daemon that returns as a standby and is then stopped. STOP alone would not do, since many
// scripts for keepalived do not know that state.
func runHooks(ctx context.Context, c hooks.Config, log *zap.Logger) error {
	const reason = "vipd has died"
	standby := "BACKUP"
	if len(c.States[standby]) == 0 && len(c.States["FAULT"]) > 0 {
		standby = "FAULT"
	}
	scripts := hooks.NewRunner(c, log)
	defer scripts.AwaitLateScripts(ctx)
	return errors.Join(
		scripts.Notify(ctx, hooks.Event{State: standby, Reason: reason}),
		scripts.Notify(ctx, hooks.Event{State: "STOP", Previous: standby, Reason: reason}),
	)
}

// stopItems stops the items in reverse order, up to the first failure.
func (s *Service) stopItems(ctx context.Context, c *config.Config, host services.Systemd, log *zap.Logger) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	items := services.NewManager(host, ocf.NewSet(c.Agents(), log), c.Services, log)
	items.RequireProof(!s.Lenient)
	items.Allow()                      // so that none is reported as started on a standby
	go func() { _ = items.Run(ctx) }() // it never fails
	return items.Stop(ctx)
}
