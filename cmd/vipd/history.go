package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/view/statustext"
)

func historyCommand(o *options) *cobra.Command {
	c := &cobra.Command{
		Use:     "history",
		GroupID: groupMonitoring,
		Short:   "Show the downtime and past holders of the VIP",
		Long: `Show the total downtime, split into planned and unplanned, and its last 50 periods. Then
show which host held the VIP when, and why it moved. Totals are kept for at least a year.
Run it on any member.`,
		Example: "  vipd history --since 30d",
		Args:    noArguments,
	}
	var since durationFlag
	c.Flags().Var(&since, "since", "only the last `DURATION`, such as 12h or 30d")
	c.RunE = o.withGroupClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, _ []string) error {
		h, err := control.GetHistory.Call(ctx, daemon, time.Duration(since))
		if err != nil {
			return err
		}
		return o.show(c, h, statustext.History(h, time.Local, display.StyleFor(c.OutOrStdout())))
	})
	return o.withGroupFlags(c)
}
