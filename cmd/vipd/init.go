package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/setup"
)

func initCommand(o *options) *cobra.Command {
	var f control.Founding
	c := &cobra.Command{
		Use:     "init",
		GroupID: groupCluster,
		Short:   "Bootstrap a new cluster on this host",
		Long: `Create a cluster with this host as its first member, and print the join command for
the other hosts. Run this on one host only. On an existing member it only prints the
join command, with a new token.

It is refused if a cluster with this VIP seems to exist already, because two clusters
mean split brain. A host that has lost its disk must join, not bootstrap again. Use
--force only if the old cluster is permanently gone.`,
		Example: "  vipd init --vip 10.11.12.20 --service nginx\n  vipd init --vip 10.11.12.20 --service nginx --pair available\n  vipd init",
		Args:    noArguments,
	}
	request := setupFlags(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		formed, err := o.bootstrap(c, *request, f)
		if err != nil {
			return err
		}
		c.PrintErrln(bootstrappedText(formed))
		return o.show(c, formed, formed.JoinCommand)
	}
	c.Flags().BoolVar(&f.Force, "force", false, "bootstrap even if a cluster seems to exist; if it does, two hosts will hold the VIP")
	return o.withDaemonFlags(c)
}

// bootstrap creates the cluster. If the request has VIPs, it sets the host up first.
func (o *options) bootstrap(c *cobra.Command, r setup.Request, f control.Founding) (formed control.Formed, err error) {
	if !r.SetsUp() {
		client, err := o.readyToEnter(c.Context(), r, "")
		if err != nil {
			return formed, err
		}
		if r.Pair != "" {
			return o.initPair(c.Context(), client, f, r.Pair)
		}
		return control.PostInit.Call(c.Context(), client, f)
	}
	err = o.setUp(c, r, entry{
		check: func(ctx context.Context, cfg *config.Config) error {
			if f.Force {
				return nil
			}
			return checkVIPsFree(ctx, cfg)
		},
		enter: func(ctx context.Context, client *control.Client) (err error) {
			if formed, err = control.PostInit.Call(ctx, client, f); err == nil {
				formed.JoinCommand = withSetupFlags(formed.JoinCommand, o.flagsForNewHost(ctx, client))
			}
			return err
		},
	})
	return formed, err
}

func bootstrappedText(f control.Formed) string {
	use := fmt.Sprintf("(the token is valid for %s)", useText(f.TokenUse))
	if f.Already {
		return fmt.Sprintf("%s is already a member of cluster %s; to add hosts, run on each of them %s:", f.Node, f.Cluster, use)
	}
	return fmt.Sprintf("%s has created cluster %s; now run on each of the other hosts %s:", f.Node, f.Cluster, use)
}
