package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/setup"
	"github.com/vipd/vipd/internal/view"
)

// pairOff is the argument that ends a pair.
const pairOff = "off"

func pairCommand(o *options) *cobra.Command {
	c := o.withDaemonFlags(&cobra.Command{
		Use:     "pair [confirm|fence|available|off]",
		GroupID: groupCluster,
		Short:   "Let two hosts fail over without a witness",
		Long: `Make a cluster of two hosts a pair, change its mode, or end it with off. Without an
argument, show the mode. Run it on either host while both are up; the VIP does not move.

In every mode, a shutdown, a pause or a failed check is a switchover, and the holder
keeps serving if the standby fails. The mode says when the standby takes over from a
holder that does not answer:

  confirm    after you run vipd confirm-stopped; one holder in a split, unless you
             confirm a host that still runs
  fence      after its fence agent has switched the holder off; one holder in a split
  available  once the holder no longer answers for the VIP. As with VRRP,
             BOTH HOSTS CAN HOLD THE VIP and run the service while the network between
             them is split. It is refused with fencing or exclusive storage.

A witness is better where you can have one: see vipd witness --help. Adding a witness or
a third host ends the pair. After off, both hosts are needed.`,
		Example:   "  vipd pair available\n  vipd pair",
		Args:      pairArgument,
		ValidArgs: append(modeNames(), pairOff),
		RunE: o.withClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, args []string) error {
			switch {
			case len(args) == 0:
				return o.showPair(ctx, c, daemon)
			case args[0] == pairOff:
				return o.endPair(ctx, c, daemon)
			}
			return o.formPair(ctx, c, daemon, pair.Mode(args[0]).URL())
		}),
	})
	unasked := c.RunE
	asked := withConfirmation(c, "end the pair, so that the loss of either host stops the service?").RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if slices.Contains(args, pairOff) {
			return asked(c, args)
		}
		return unasked(c, args)
	}
	return c
}

func modeNames() (names []string) {
	for _, mode := range pair.Modes() {
		names = append(names, string(mode))
	}
	return names
}

func pairArgument(c *cobra.Command, args []string) error {
	if len(args) == 1 && !slices.Contains(c.ValidArgs, args[0]) {
		return control.UsageError("choose confirm, fence, available or off; `vipd pair --help` explains them", "%q is not a mode of a pair", args[0])
	}
	return optionalArgument("one of confirm, fence, available, off", "available", "to see the mode")(c, args)
}

// formPair makes the hosts a pair in the mode that url names.
func (o *options) formPair(ctx context.Context, c *cobra.Command, daemon *control.Client, url string) error {
	if err := control.PostWitnessAdd.Call(ctx, daemon, control.WitnessPlace{URL: url}); err != nil {
		return err
	}
	return o.showPair(ctx, c, daemon)
}

func (o *options) showPair(ctx context.Context, c *cobra.Command, daemon *control.Client) error {
	s, err := control.GetStatus.Call(ctx, daemon)
	if err != nil {
		return err
	}
	return o.show(c, s.Cluster.Pair, pairText(s))
}

// pairText describes the pair, or says why the cluster is none.
func pairText(s control.Status) string {
	switch c := s.Cluster; {
	case c.Paired():
		return "the two hosts are " + view.PairRule(pair.Mode(display.Plain(c.Pair.Mode)))
	case c.Pair != nil:
		return "the cluster becomes " + view.View{Status: s}.Pair()
	case len(c.Members) == 0:
		return "this host is in no cluster"
	case len(c.Members) == 1:
		return "the cluster has one host, and is no pair"
	case len(c.Members) == 2 && c.Witness == nil:
		return "the two hosts are no pair, so neither takes over from the other; choose one of these:\n" + view.Choices
	}
	return "the cluster is no pair; " + faultToleranceText(s)
}

// endPair removes the casting vote, and never a witness in a store.
func (o *options) endPair(ctx context.Context, c *cobra.Command, daemon *control.Client) error {
	s, err := control.GetStatus.Call(ctx, daemon)
	if err != nil {
		return err
	}
	if s.Cluster.Pair == nil {
		return o.show(c, s.Cluster.Pair, "the cluster is no pair; nothing was changed")
	}
	if err := control.PostWitnessRemove.Call(ctx, daemon); err != nil {
		return err
	}
	if s, err = control.GetStatus.Call(ctx, daemon); err != nil {
		return err
	}
	return o.show(c, s.Cluster.Pair, "the cluster is no pair now; "+faultToleranceText(s))
}

// modeFlag is the value of --pair.
type modeFlag pair.Mode

func (m *modeFlag) String() string { return string(*m) }

func (m *modeFlag) Type() string { return "mode" }

func (m *modeFlag) Set(text string) error {
	if _, err := pair.ParseMode(text); err != nil {
		return errors.New(hint.Of(err))
	}
	*m = modeFlag(text)
	return nil
}

// checkPairFlag refuses --pair where it would have no effect, or where the generated file would not allow the mode.
func checkPairFlag(c *cobra.Command, r setup.Request) error {
	switch {
	case r.Pair == "", r.Witness:
		return nil
	case r.Store != "":
		return control.UsageError("keep --witness-url, which is the safer one", "--pair cannot be combined with --witness-url")
	case r.SetsUp() && r.Pair == pair.Fence:
		return control.UsageError("write the file yourself, start vipd and omit --vip; or begin with --pair confirm, add fencing, and run `vipd pair fence`",
			"the mode fence needs fencing.agent, which --vip does not write")
	case !r.SetsUp() && c.Name() == "join":
		return control.UsageError("omit it, since the first host chooses the mode; or run `vipd pair "+string(r.Pair)+"` after the join",
			"--pair has no effect on a join without --vip")
	}
	return nil
}

// initPair bootstraps a cluster on a running daemon, and chooses the mode that it will have with its second host.
func (o *options) initPair(ctx context.Context, daemon *control.Client, f control.Founding, mode pair.Mode) (control.Formed, error) {
	if cfg, err := config.Load(o.config); err == nil && o.socket == "" { // the daemon checks only after the bootstrap
		if err := cfg.CheckPair(string(mode)); err != nil {
			return control.Formed{}, err
		}
	}
	f.Uses = 1 // the daemon learns of the pair only afterwards
	formed, err := control.PostInit.Call(ctx, daemon, f)
	if err != nil {
		return formed, err
	}
	if err := control.PostWitnessAdd.Call(ctx, daemon, control.WitnessPlace{URL: mode.URL()}); err != nil {
		return formed, fmt.Errorf("this host is a member, but the mode was not set: %w", err)
	}
	return formed, nil
}
