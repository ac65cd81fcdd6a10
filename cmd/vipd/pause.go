package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
)

func pauseCommand(o *options) *cobra.Command {
	return o.memberCommand(&cobra.Command{
		Use:     "pause [NODE]",
		GroupID: groupCluster,
		Short:   "Take a host out of service for maintenance",
		Long: `Keep this host, or the member NODE, from holding the VIP until vipd resume, even across
reboots. A holder hands over and stops its service as soon as another member is
eligible, unless the cluster is frozen. The host keeps its vote. This applies to all
groups, unless -g names one.

To leave the VIP where it is, as Patroni's pause does, use vipd freeze.`,
		Example: "  vipd pause\n  vipd pause vm2",
	}, control.PostPause, "%[1]s is paused%[2]s: it does not take over, and hands over what it holds as soon as it may; vipd resume%[3]s ends it")
}

// memberCommand sets up c as a command for this host or another member, in one
// group or all. On success it prints the format string text with the host's
// name, the phrase " in group G" and the flag " -g G"; the last two are empty
// without --group.
func (o *options) memberCommand(c *cobra.Command, order control.Order[control.Target], text string) *cobra.Command {
	c.Args = optionalArgument("the name of one member", "vm2", "for this host")
	c.ValidArgsFunction = o.members
	c.RunE = func(c *cobra.Command, args []string) error {
		t := control.Target{Node: strings.Join(args, "")}
		if err := o.inGroups(c.Context(), func(daemon *control.Client) error { return order.Call(c.Context(), daemon, t) }); err != nil {
			return err
		}
		in := ""
		flag := ""
		if o.group != "" {
			in = " in group " + o.group
			flag = " -g " + o.group
		}
		return o.show(c, done{}, fmt.Sprintf(text, cmp.Or(t.Node, "this host"), in, flag))
	}
	return o.withGroupFlags(c)
}

func freezeCommand(o *options) *cobra.Command {
	return o.clusterCommand(&cobra.Command{
		Use:     "freeze",
		GroupID: groupCluster,
		Short:   "Keep the VIP on its current holder",
		Long: `Keep the VIP on its holder until vipd thaw, regardless of checks and priorities.
vipd transfer is refused too. Failover still happens if the holder fails, is stopped, or
cannot hold at all. This applies to all groups, unless -g names one. Run it on any member.`,
	}, control.PostFreeze, "%[1]s is frozen: the VIP moves only if its holder fails, is stopped, or cannot hold at all; vipd thaw%[2]s ends it")
}

func thawCommand(o *options) *cobra.Command {
	return o.clusterCommand(&cobra.Command{
		Use:     "thaw",
		GroupID: groupCluster,
		Short:   "Let the VIP move again",
		Long:    `Let the VIP move again after vipd freeze. Run it on any member.`,
	}, control.PostThaw, "%[1]s is not frozen: the VIP may move")
}

// clusterCommand sets up c as a command without arguments, for one group or all. On
// success it prints the format string text with the subject ("the cluster" or
// "group G") and the flag " -g G", which is empty without --group.
func (o *options) clusterCommand(c *cobra.Command, order control.Action, text string) *cobra.Command {
	c.Args = noArguments
	c.PostRun = o.warnOfSilentHosts
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := o.inGroups(c.Context(), func(daemon *control.Client) error { return order.Call(c.Context(), daemon) }); err != nil {
			return err
		}
		what := "the cluster"
		flag := ""
		if o.group != "" {
			what = "group " + o.group
			flag = " -g " + o.group
		}
		return o.show(c, done{}, fmt.Sprintf(text, what, flag))
	}
	return o.withGroupFlags(c)
}
