package main

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"

	"github.com/spf13/cobra"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/cloud/ec2"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/daemon/restart"
	"github.com/vipd/vipd/internal/journal"
)

func runCommand(o *options) *cobra.Command {
	return &cobra.Command{
		Use:     "run",
		GroupID: groupUnits,
		Short:   "Run the daemon",
		Long: `Run the daemon in the foreground, logging to stderr. On SIGTERM or SIGINT it hands over
its VIPs and exits. A second signal skips prepare and drain_time, and a third stops
waiting for hooks. SIGQUIT also prints the stacks of all goroutines. SIGHUP reloads
the configuration.`,
		Args: noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			process, unusable := restart.Receive()
			caught := sync.OnceValue(catchSignals)
			if process.HasRecord() {
				caught() // a SIGHUP may announce an edit that the load below misses
				pauseCollector()
			}
			// The memory is protected before the file and the cluster's keys are read into it.
			if err := disableCoreDumps(); err != nil {
				return err
			}
			load := func() (*config.Config, *config.Errors, error) {
				return loadForStart(c.Context(), o.config, process.HasRecord(), c.ErrOrStderr())
			}
			cfg, hostProblems, err := load()
			if err != nil && !process.HasRecord() && isRetried(c.Context(), o.config) {
				err = awaitHost(c.Context(), func() (err error) {
					cfg, hostProblems, err = load()
					return err
				}, func(why error) { c.PrintErrf("vipd: waiting until this is fixed:\n%v\n", why) })
				if c.Context().Err() != nil {
					return nil
				}
			}
			if err != nil {
				return final(err)
			}
			raiseProcessors(len(cfg.Groups), process.HasRecord())
			go collectWhenCalm(c.Context(), "/proc/loadavg")
			process.Shield = caught().shield
			level := zap.NewAtomicLevelAt(cfg.Log.Level)
			json := new(atomic.Bool)
			json.Store(cfg.Log.JSON)
			log, lines := journal.Open(c.ErrOrStderr(), journal.Config{Level: level, JSON: json, Stream: os.Getenv("JOURNAL_STREAM"), Socket: journal.Socket})
			defer lines.Close()
			if unusable != nil {
				log.Warn("starting as after a crash", zap.Error(unusable))
			}
			logHostProblems(hostProblems, log)
			lockProgram(log)
			addHostProblemChecks(cfg, hostProblems)
			ctx := caught().handle(c.Context(), log, reloadOnHangup(cfg, log), lines.Last)
			return final(daemon.Run(ctx, cfg, daemon.Options{Version: programVersion(), Log: log, Level: level, JSON: json, Process: process, AWS: ec2.Open}))
		},
	}
}

// disableCoreDumps makes this process non-dumpable (PR_SET_DUMPABLE, prctl(2)). That
// keeps its memory, which holds the cluster's keys, out of core dumps and away
// from the same user's other processes, such as the operator's scripts.
// Programs that it starts are not affected.
func disableCoreDumps() error {
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		return fmt.Errorf("keep the memory of vipd out of core dumps: %w", err)
	}
	return nil
}
