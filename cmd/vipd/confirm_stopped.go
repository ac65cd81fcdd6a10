package main

import (
	"github.com/spf13/cobra"

	"github.com/vipd/vipd/control"
)

func confirmStoppedCommand(o *options) *cobra.Command {
	return o.memberCommand(&cobra.Command{
		Use:     "confirm-stopped [NODE]",
		GroupID: groupCluster,
		Short:   "Confirm that a resource whose stop has failed does not run",
		Long: `After an OCF resource has failed to stop on a host, no other host starts the services
until vipd sees it stopped or fences that host. If vipd can do neither, make sure that the
resource does not run on this host, or on the member NODE, and confirm it with this command.
If it does run, data can be destroyed.

Run it on that host, or on any member if vipd does not run there. This applies to all
groups, unless -g names one.`,
		Example: "  vipd confirm-stopped vm1",
	}, (*control.Client).ConfirmStopped, "%[1]s no longer keeps the services from starting%[2]s")
}
