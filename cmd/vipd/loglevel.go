package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
)

func logLevelCommand(o *options) *cobra.Command {
	return o.withDaemonFlags(&cobra.Command{
		Use:     "log-level [LEVEL]",
		GroupID: groupHost,
		Short:   "Show or change the log level",
		Long: `Show the daemon's log level, or set it to LEVEL: debug, info, warn or error. The
change lasts until the daemon restarts. To make it permanent, set log.level.`,
		Example:   "  vipd log-level debug",
		ValidArgs: control.LogLevels(),
		Args:      optionalArgument("one level", "debug", "to see the level"),
		RunE: o.withClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, args []string) error {
			if len(args) == 0 {
				l, err := control.GetLogLevel.Call(ctx, daemon)
				if err != nil {
					return err
				}
				return o.show(c, l, l.Level)
			}
			if err := control.PostLogLevel.Call(ctx, daemon, control.LogLevel{Level: args[0]}); err != nil {
				return err
			}
			return o.show(c, done{}, "the log level is "+args[0]+", until the daemon restarts")
		}),
	})
}
