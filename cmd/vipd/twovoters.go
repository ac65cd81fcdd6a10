package main

import (
	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

// withTwoVotersWarning makes c warn before it removes a cluster's last redundant
// voter, and adds the flag --two-voters. The member is c's argument, or else
// this host. The warning precedes the confirmation prompt.
func (o *options) withTwoVotersWarning(c *cobra.Command) *cobra.Command {
	accepted := c.Flags().Bool("two-voters", false, "do not warn if two voters remain, of which the service needs both")
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if name, spare := o.spareVoter(c, args, *accepted); spare {
			c.PrintErrln(display.Plain("warning: without " + name + " two members have the only votes, and the loss of either would stop the service"))
			c.PrintErrln("hint: let another host or a witness join, or run `vipd pair` afterwards; --two-voters turns this warning off")
		}
		return run(c, args)
	}
	return c
}

// spareVoter returns the name of the member that c will remove, and whether to
// warn about that. If the daemon does not respond, the command itself reports
// it.
func (o *options) spareVoter(c *cobra.Command, args []string, accepted bool) (name string, spare bool) {
	daemon, err := o.client()
	if accepted || err != nil {
		return "", false
	}
	s, err := control.GetStatus.Call(c.Context(), daemon)
	if err != nil {
		return "", false
	}
	who := s.Node.Name
	if len(args) > 0 {
		who = args[0]
	}
	name, spare = spareOf(s, who)
	if !spare || (len(args) > 0 && s.Holder != nil && s.Holder.Name == name) { // the holder can't be removed
		return "", false
	}
	if o.socket == "" {
		if file, err := config.Load(o.config); err == nil && file.AllowTwoVoters {
			return "", false
		}
	}
	return name, true
}

// spareOf returns the name of the member who, a name or ID, and whether it is a
// running voter with exactly two other voters. Without a leader no member can
// be removed.
func spareOf(s control.Status, who string) (name string, spare bool) {
	others := 0
	led := false
	for _, m := range s.Cluster.Members {
		led = led || m.Leader
		switch {
		case m.Name == who || m.ID == who:
			name = m.Name
			spare = m.Voter && !m.Stopped && (m.Contact == nil || *m.Contact <= s.Cluster.Detect)
		case m.Voter:
			others++
		}
	}
	return name, led && spare && others == 2
}
