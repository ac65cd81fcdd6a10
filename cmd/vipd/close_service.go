package main

import (
	"os"
	"sync/atomic"

	"github.com/spf13/cobra"
	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/daemon"
	"github.com/vipd/vipd/internal/journal"
	"github.com/vipd/vipd/internal/program"
)

// This file has `vipd close --service`, which the daemon's unit runs after each end of the daemon. Whether a dead daemon
// returns is not known at that moment, and systemd starts none before this command has ended. So the work is left to a
// copy in the background, which the unit's KillMode=process lets live.

// backgroundVariable is set for that copy.
const backgroundVariable = "VIPD_IN_BACKGROUND"

func closeService(c *cobra.Command) error {
	if !daemon.HasLeftService() {
		return nil
	}
	if os.Getenv(backgroundVariable) == "" {
		again := program.Command{Argv: os.Args, Env: append(os.Environ(), backgroundVariable+"=1"), Detached: true}
		_, err := program.Start(again, os.Stderr)
		return err
	}
	if err := disableCoreDumps(); err != nil {
		return err
	}
	log, lines := journal.Open(c.ErrOrStderr(), journal.Config{
		Level: zap.InfoLevel, JSON: new(atomic.Bool), Stream: os.Getenv("JOURNAL_STREAM"), Socket: journal.Socket,
	})
	defer lines.Close()
	return daemon.StopLeftService(c.Context(), log)
}
