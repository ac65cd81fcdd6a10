package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
)

func rotateCommand(o *options) *cobra.Command {
	return withConfirmation(o.withDaemonFlags(&cobra.Command{
		Use:     "rotate",
		GroupID: groupCluster,
		Short:   "Rotate the cluster's CA and certificates",
		Long: `Replace the cluster's certificate authority (CA) and all members' certificates, and
revoke all tokens. The VIP does not move.

Do this if a former member, its disk or a backup may be compromised: every member has
the CA's key. Run vipd remove for that host first. The old CA stays valid until every
offline member has returned or been removed; vipd status names them. Certificates are
renewed automatically, without this command.`,
		Args: noArguments,
		RunE: o.withClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, _ []string) error {
			if err := control.PostRotate.Call(ctx, daemon); err != nil {
				return err
			}
			return o.show(c, done{}, `the CA and all members' certificates were replaced, and all earlier tokens revoked
where cluster.secret_file is used, replace that too: put a new file on each host`)
		}),
	}), "replace the keys of all members, and revoke all tokens?")
}
