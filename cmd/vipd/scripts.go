package main

import (
	"net"
	"path/filepath"

	"github.com/coreos/go-systemd/v22/activation"
	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/scriptrunner"
)

// scriptRunnerCommand is the program of vipd-scripts.service.
func scriptRunnerCommand(o *options) *cobra.Command {
	var unit string
	c := &cobra.Command{
		Use:    "runner",
		Hidden: true,
		Short:  "Run the daemon's checks and hooks outside its sandbox (systemd does this)",
		Args:   noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			file, err := filepath.Abs(o.config)
			if err != nil {
				return err
			}
			listeners, err := activation.Listeners()
			if err != nil {
				return err
			}
			for _, l := range listeners {
				if l, ok := l.(*net.UnixListener); ok {
					return scriptrunner.Serve(c.Context(), l, unit, config.ScriptSource(file))
				}
			}
			return control.UsageError("vipd.service starts it when needed, through vipd-scripts.socket", "the script runner needs a socket from systemd")
		},
	}
	c.Flags().StringVar(&unit, "unit", "vipd.service", "serve only the daemon in this systemd `UNIT`")
	return c
}
