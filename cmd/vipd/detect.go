package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
)

func detectCommand(o *options) *cobra.Command {
	return o.withDaemonFlags(&cobra.Command{
		Use:     "detect [DURATION]",
		GroupID: groupCluster,
		Short:   "Show or change the failure detection time of the cluster",
		Long: `Show detect, the time without contact after which a holder has failed, or change it on
all hosts and in all groups. The VIPs stay where they are.

All hosts must be running. The change takes a few times the longer of the two
values, and at least 10 s with a witness in a store. It continues if you interrupt
the command; the old value cancels it. Afterwards the cluster's value overrides
detect in the configuration files.`,
		Example: "  vipd detect 1s",
		Args:    optionalArgument("one duration", "1s", "to see the present value"),
		RunE: o.withClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, args []string) error {
			if len(args) == 0 {
				s, err := o.statusOfAnyGroup(ctx)
				if err != nil {
					return err
				}
				return o.show(c, control.Detect{Detect: s.Cluster.Detect}, config.FormatDuration(s.Cluster.Detect.Duration()))
			}
			detect, err := time.ParseDuration(args[0])
			if err != nil {
				return control.UsageError("give a number and a unit, for example 500ms or 2s", "%q is not a duration", args[0])
			}
			set := control.Detect{Detect: control.Millis(detect)}
			if err := control.PostDetect.Call(ctx, daemon, set); err != nil {
				return err
			}
			return o.show(c, set,
				fmt.Sprintf("detect is now %s\nwrite `detect: %[1]s` in the configuration of every host, and run `vipd reload` there",
					config.FormatDuration(detect)))
		}),
	})
}
