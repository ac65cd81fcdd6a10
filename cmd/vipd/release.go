package main

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/kernel"
	"github.com/vipd/vipd/vip"
)

// This file has `vipd release`. The gate is the filter in the kernel that blocks the VIPs on a host that does not hold
// them. It stays after the daemon has ended, so that a crash cannot leave two hosts answering. This command removes it
// on purpose, for a host on which another program is to have the VIPs.

func releaseCommand(o *options) *cobra.Command {
	c := &cobra.Command{
		Use:     "release",
		GroupID: groupUnits,
		Short:   "Remove the VIP and the gate that a stopped daemon left",
		Long: `Remove the VIP and the gate that a stopped or crashed daemon left on this host. If
another program then configures the VIP here, this host answers for it even while
another host holds it. Refused while the daemon runs: stop it, or use vipd transfer.`,
		Args: noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			all, err := o.leftovers()
			if err != nil {
				return err
			}
			var removed []netip.Addr
			// A failure in one group does not keep the others from being released.
			for _, cfg := range all {
				found, failure := kernel.Release(cfg)
				removed = append(removed, found...)
				err = errors.Join(err, failure)
			}
			for _, a := range removed {
				c.PrintErrf("vipd: removed %s\n", a)
			}
			if err != nil {
				return err
			}
			c.PrintErrln("vipd: no gate is left: this host answers for the VIP if another program configures it")
			o.sayHowToGiveBack(c)
			if o.format == formatJSON {
				// The copy makes an empty result [] instead of null.
				return o.show(c, append([]netip.Addr{}, removed...), "")
			}
			return nil
		},
	}
	c.Flags().StringVar(&o.socket, "socket", "", "remove what the daemon at `PATH` left, without reading the configuration")
	return o.withOutputFlag(c)
}

// leftovers returns, for each group, what a dead daemon may have left behind. With
// --socket, the VIPs are known only from the gate itself.
func (o *options) leftovers() ([]vip.Config, error) {
	if o.socket != "" {
		return []vip.Config{{Instance: o.socket}}, nil
	}
	cfg, err := config.Load(o.config)
	if err != nil {
		return nil, fmt.Errorf("%w\nvipd: nothing was released: the VIPs are unknown without a configuration;"+
			" vipd release --socket PATH needs none", err)
	}
	var all []vip.Config
	for _, group := range cfg.All() {
		all = append(all, group.VIP)
	}
	return all, nil
}
