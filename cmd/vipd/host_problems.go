package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/ownaddress"
	"github.com/vipd/vipd/internal/daemon/ports"
)

// finalError is a permanent error: the daemon cannot run until an operator
// fixes something, and systemd does not restart it (RestartPreventExitStatus=
// in the units).
type finalError struct{ error }

func (e finalError) Unwrap() error { return e.error }

// ExitCode is the exit code for [control.ErrorOf].
func (finalError) ExitCode() int { return control.CodeFinal }

// final marks err as a [finalError] if only an operator can correct the cause.
func final(err error) error {
	_, mistake := errors.AsType[*cluster.MistakeError](err)
	problems, wrong := errors.AsType[*config.Errors](err)
	if mistake || (wrong && problems.Prevents() == config.Starting) {
		return finalError{err}
	}
	return err
}

// checkMember validates a configuration against this host. Problems that only prevent the host from holding are
// returned separately and not as an error, because the cluster still needs its vote.
func checkMember(cfg *config.Config) (hostProblems *config.Errors, err error) {
	err = cfg.CheckHost()
	if problems, ok := errors.AsType[*config.Errors](err); ok && problems.Prevents() == config.Holding {
		return problems, nil
	}
	return nil, err
}

// loadForStart loads the daemon's configuration, with this host's own address, and calls [checkMember]. In a restart,
// the previous process has refused a file that is not this host's.
func loadForStart(ctx context.Context, file string, isRestart bool, stderr io.Writer) (cfg *config.Config, hostProblems *config.Errors, err error) {
	if cfg, err = config.Load(file); err != nil {
		return nil, nil, err
	}
	cfg.VetScripts()
	var known ownaddress.Membership
	if needsData := !isRestart || !cfg.NamesIP(); needsData && cfg.CheckDataDir() == nil { // checkMember reports an unsafe one
		known = ownaddress.Stored(cfg.DataDir)
	}
	if err := ownaddress.Complete(cfg, known); err != nil {
		return nil, nil, err
	}
	ignored := preferMembership(ctx, cfg, known)
	if hostProblems, err = checkMember(cfg); err == nil {
		for _, what := range ignored {
			_, _ = fmt.Fprintf(stderr, "vipd: %s in %s is ignored, since the cluster knows this host at %s\n", what, file, known.Own.Address)
		}
	}
	return cfg, hostProblems, err
}

// preferMembership replaces an edited node.address, and the name and addresses of other members, so that a copied file
// does not cost the cluster this host at its next boot. It returns what it has replaced.
func preferMembership(ctx context.Context, cfg *config.Config, known ownaddress.Membership) (replaced []string) {
	own := known.Own.Address
	if !own.IsValid() {
		return nil
	}
	if own != cfg.Node.Address && ports.TryAddress(ctx, own.Addr()) == nil {
		cfg.SetNodeAddress(own)
		replaced = append(replaced, "node.address")
	}
	return append(replaced, cfg.ReplaceOthers(known.Own, known.Others)...)
}

// loadOwn loads the configuration for a command that judges it, and refuses one that is meant for another member.
func loadOwn(ctx context.Context, file string) (*config.Config, error) {
	cfg, err := config.Load(file)
	if err != nil {
		return nil, err
	}
	known := ownaddress.Ask(ctx, cfg)
	if err := ownaddress.Complete(cfg, known); err != nil {
		return nil, err
	}
	return cfg, cfg.RefuseOthers(known.Own, known.Others)
}

// logHostProblems logs the problems that let this host vote but not hold.
func logHostProblems(hostProblems *config.Errors, log *zap.Logger) {
	if hostProblems == nil {
		return
	}
	for _, p := range hostProblems.Problems {
		log.Warn("this host votes, but is not eligible to hold the VIPs yet", groupField(p.Group), zap.String("reason", p.Message), zap.String("hint", p.Hint))
	}
}

// groupField returns the log field for a group's name. The default group has
// none.
func groupField(name string) zap.Field {
	if name == "" {
		return zap.Skip()
	}
	return zap.String("group", name)
}

// addHostProblemChecks adds a failing health check to each group that has a problem
// on this host, so that the host does not hold it.
func addHostProblemChecks(cfg *config.Config, hostProblems *config.Errors) {
	for _, group := range cfg.All() {
		if hostProblems != nil && slices.ContainsFunc(hostProblems.Problems, func(p config.Problem) bool { return p.Group == group.Group }) {
			group.Checks = append(group.Checks, hostProblemCheck(group))
		}
	}
}

// hostProblemCheck returns a check that fails until the host has everything that the
// configuration refers to.
func hostProblemCheck(cfg *config.Config) health.Check {
	file := *cfg // a copy, since this check is about to be added to cfg
	file.Groups = nil
	var passed atomic.Bool // passes for good once set: later failures show up where the resource is used
	return health.Check{Name: "configuration", Interval: time.Second, Timeout: 5 * time.Second, Probe: health.Own{
		What: "compare " + cfg.File + " with this host",
		Try: func(context.Context) error {
			if passed.Load() {
				return nil
			}
			err := file.CheckHost()
			if problems, ok := errors.AsType[*config.Errors](err); ok {
				return errors.New(problems.Problems[0].Message)
			}
			passed.Store(err == nil)
			return err
		},
	}}
}
