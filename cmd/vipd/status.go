package main

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/view/statustext"
)

func leaderCommand(o *options) *cobra.Command {
	c := &cobra.Command{
		Use:     "leader",
		GroupID: groupMonitoring,
		Short:   "Print the name of the host that holds the VIP",
		Long: `Print only the name of the host that holds the VIP. Run it on any member. The exit
code is 3 if there is no holder, and 1 if the leader does not answer.`,
		Args: noArguments,
	}
	c.RunE = o.withGroupClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, _ []string) error {
		leader, err := control.GetLeader.Call(ctx, daemon)
		if err != nil {
			return err
		}
		return o.show(c, leader, display.Plain(leader.Name))
	})
	return o.withGroupFlags(c)
}

func statusCommand(o *options) *cobra.Command {
	c := &cobra.Command{
		Use:        "status",
		SuggestFor: []string{"members", "list"},
		GroupID:    groupMonitoring,
		Short:      "Show the VIP's holder, the members and this host's state",
		Long: `Show the VIP's holder, the members and this host's state. With groups, it shows a
summary of all of them, and -g NAME shows one in full.

With --watch, the status is refreshed every second until Ctrl-C. If the output is not
a terminal, one line is printed per change.

With --check, it is a Nagios-compatible plugin that prints one line. The exit code is 0
if healthy, 1 with warnings, 2 if a diagnostic is critical (such as no holder) or the
daemon does not respond, and 3 if the leader does not answer, this user cannot query the
daemon or an argument is wrong.`,
		Args: noArguments,
	}
	watch := c.Flags().Bool("watch", false, "refresh every second until Ctrl-C")
	check := c.Flags().Bool("check", false, "print one line for monitoring, with the exit codes of Nagios plugins")
	c.RunE = func(c *cobra.Command, _ []string) error {
		switch {
		case *check && *watch, (*check || *watch) && o.format == formatJSON:
			return control.UsageError("choose one", "--watch, --check and -o json are mutually exclusive")
		case *check:
			c.SetContext(control.WithoutProgress(c.Context())) // some monitoring systems take stderr for the result
			return o.plugin(c)
		}
		daemon, err := o.statusClient(c.Context())
		if err != nil {
			return err
		}
		if *watch {
			return watchStatus(control.WithoutProgress(c.Context()), c, daemon)
		}
		s, err := control.GetStatus.Call(c.Context(), daemon)
		if err != nil {
			return err
		}
		return o.show(c, s, statustext.Text(s, time.Local, display.StyleFor(c.OutOrStdout())))
	}
	return o.withGroupFlags(c)
}
