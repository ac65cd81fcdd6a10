package main

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/display"
)

// pairStatus returns the status of a host of a pair, with what it waits for, if anything. ok is false for any other
// host, and if the daemon does not respond.
func (o *options) pairStatus(ctx context.Context) (s control.Status, waits *control.Diagnostic, ok bool) {
	daemon, err := o.client()
	if err == nil {
		s, err = control.GetStatus.Call(ctx, daemon)
	}
	if i := slices.IndexFunc(s.Diagnostics, func(d control.Diagnostic) bool { return d.Code == diag.PairWaits }); i >= 0 {
		waits = &s.Diagnostics[i]
	}
	return s, waits, err == nil && s.Cluster.Paired()
}

// withPairWaits makes c and its subcommands say what a host of a pair waits for when they fail for lack of a leader.
// The usual hint, about elections and recovery, does not apply there.
func (o *options) withPairWaits(c *cobra.Command) {
	for _, sub := range c.Commands() {
		o.withPairWaits(sub)
	}
	run := c.RunE
	if run == nil {
		return
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		err := run(c, args)
		if e, ok := errors.AsType[*control.Error](err); ok && e.Code == control.CodeNoLeader {
			if _, waits, _ := o.pairStatus(c.Context()); waits != nil {
				e.Message = e.Message + ": " + waits.Text
				e.Advice = waits.Hint
			}
		}
		return err
	}
}

// sayTakeover says after a confirmation whether this host of a pair goes on without the other.
func (o *options) sayTakeover(c *cobra.Command) {
	s, waits, ok := o.pairStatus(c.Context())
	alone := s.Cluster.Quorum.Reachable != nil && *s.Cluster.Quorum.Reachable == 1
	switch {
	case !ok:
	case waits != nil:
		c.PrintErrf("warning: %s\nhint: %s\n", display.Plain(waits.Text), display.Plain(waits.Hint))
	case alone:
		c.PrintErrln("this host now goes on without the other host of the pair")
	}
}

const silentPeerWarning = "warning: the other host of the pair is unreachable, and does not know of this; " +
	"if it takes over before the two reconnect, it acts as before"

// warnOfSilentHosts says after a command if a host that could act against it has not heard of it.
func (o *options) warnOfSilentHosts(c *cobra.Command, _ []string) {
	s, waits, isPair := o.pairStatus(c.Context())
	switch {
	case isPair && peerIsSilent(s, waits):
		c.PrintErrln(silentPeerWarning)
	case slices.ContainsFunc(s.Diagnostics, func(d control.Diagnostic) bool { return d.Code == diag.CodeNoLeader }):
		c.PrintErrln("warning: this host reaches no leader, so the other hosts may not know of this")
	}
}

// warnOfSilentPeer is warnOfSilentHosts for a command that a leader has committed. Only a pair's host commits alone.
func (o *options) warnOfSilentPeer(c *cobra.Command, _ []string) {
	if s, waits, isPair := o.pairStatus(c.Context()); isPair && peerIsSilent(s, waits) {
		c.PrintErrln(silentPeerWarning)
	}
}

func peerIsSilent(s control.Status, waits *control.Diagnostic) bool {
	alone := s.Cluster.Quorum.Reachable != nil && *s.Cluster.Quorum.Reachable == 1
	return alone || waits != nil
}
