package main

import (
	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
)

func confirmStoppedCommand(o *options) *cobra.Command {
	c := o.memberCommand(&cobra.Command{
		Use:     "confirm-stopped [NODE]",
		GroupID: groupCluster,
		Short:   "Confirm that the service does not run on a host",
		Long: `No host starts the service while it may run on another: after a failed stop, or with
fencing until that host has reported its stop or is fenced. If vipd cannot get that proof,
give it with this command, for this host or for NODE, which may have been removed.

If vipd runs on that host, this covers only what has failed to stop, and nothing that vipd
sees running. vipd then stops the rest. If vipd does not answer there, it covers everything: make
sure that the host is off, or that vipd has exited and no part of the service runs or is
mounted. A wrong confirmation can destroy data.

In a pair, run it on the host that is left, for the unreachable one: it then takes over, in every
mode and for all groups. That is refused while that host still answers for a VIP.

Run it on any member. It does not affect the holder. This applies to all groups, unless -g
names one.`,
		Example: "  vipd confirm-stopped vm1",
	}, control.PostConfirmStopped, "%[1]s no longer keeps the services from starting%[2]s, once vipd has stopped any other items there")
	c.PostRun = func(c *cobra.Command, _ []string) { o.sayTakeover(c) }
	return c
}
