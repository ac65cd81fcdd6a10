package main

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
)

func serviceCommand(o *options) *cobra.Command {
	stop := o.clusterCommand(&cobra.Command{
		Use:   "stop",
		Short: "Keep the service stopped on all hosts",
		Long: `Stop the service and remove the VIP, and let no host take over until vipd service start.
The command succeeds once no host is known to run the service. It fails, and the stop stays
in effect, if a stop fails or an unmanaged host runs the service. A pair in fence mode
refuses it while the other host is unreachable and not known to be off. Run it on any member.

With several groups, name one with -g, or stop them all with --all.`,
	}, control.PostServiceStop, "the service of %[1]s is stopped on all hosts; vipd service start%[2]s ends it")
	o.requireScope(stop)
	start := o.clusterCommand(&cobra.Command{
		Use:   "start",
		Short: "Let the service run again",
		Long: `Let a host take the VIP and start the service after vipd service stop. The command has all
hosts probe the service again, and fails while a copy runs or an unmanaged host is unreachable.
Run it on any member.`,
	}, control.PostServiceStart, "the service of %[1]s may run again; vipd status%[2]s shows where it starts")
	// The leader has committed the start, so all hosts will learn of it. With fencing the start causes an election, and
	// the usual warning of a missing leader would be false.
	start.PostRun = o.warnOfSilentPeer
	unmanage := o.clusterCommand(&cobra.Command{
		Use:   "unmanage",
		Short: "Leave the service alone on this host",
		Long: `Pause this host and wait until the service has stopped here. From then on, vipd does not
stop what you start here, until vipd resume.

If the group has fencing, a holder fences a host on which one of its items runs. So run
vipd service stop first, unless you will start nothing.`,
	}, control.PostServiceUnmanage, "this host is paused, and vipd leaves the service of %[1]s alone here; vipd resume%[2]s ends it")
	return group(&cobra.Command{
		Use:     "service",
		GroupID: groupCluster,
		Short:   "Stop the service everywhere, or work on it by hand",
		Long: `Stop the service on all hosts, or make vipd leave it alone on one. Both last across
reboots. With several groups, stop needs -g or --all; start and unmanage apply to all
groups, unless -g names one.`,
	}, stop, start, unmanage)
}

// requireScope makes a command refuse to act on several groups, unless it has the flag --all.
func (o *options) requireScope(c *cobra.Command) {
	all := c.Flags().Bool("all", false, "apply to all groups")
	act := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if *all && o.group != "" {
			return control.UsageError("leave one of them out", "--all and -g exclude each other")
		}
		if !*all && o.group == "" {
			if err := o.refuseSeveralGroups(c.Context()); err != nil {
				return err
			}
		}
		return act(c, args)
	}
}

func (o *options) refuseSeveralGroups(ctx context.Context) error {
	parts, err := o.parts(ctx)
	if err != nil || len(parts) == 1 {
		return err
	}
	s, err := control.GetStatus.Call(ctx, parts[0].Client)
	if err != nil {
		return err
	}
	if s.Bare() {
		parts = parts[1:]
	}
	var flags []string
	for _, p := range parts {
		flags = append(flags, "-g "+p.group)
	}
	if len(flags) == 1 {
		return nil
	}
	return control.UsageError("add "+strings.Join(flags, ", ")+", or --all", "there are several VIP groups, and nothing was stopped")
}
