package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

func leaveCommand(o *options) *cobra.Command {
	c := &cobra.Command{
		Use:     "leave",
		GroupID: groupCluster,
		Short:   "Remove this host from its cluster",
		Long:    `Hand over this host's VIPs and remove it from its cluster permanently.`,
		Args:    noArguments,
		RunE: o.withClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, _ []string) error {
			if err := control.PostLeave.Call(ctx, daemon, control.Leaving{}); err != nil {
				return err
			}
			defer o.sayHowToGiveBack(c)
			return o.show(c, done{}, "this host is in no cluster now")
		}),
	}
	return o.withTwoVotersWarning(withConfirmation(o.withDaemonFlags(c), "remove this host from its cluster permanently?"))
}

func removeCommand(o *options) *cobra.Command {
	var r control.Removal
	c := &cobra.Command{
		Use:     "remove NODE",
		GroupID: groupCluster,
		Short:   "Remove a failed host from the cluster",
		Long: `Remove NODE (a name or id from vipd status) from the cluster. Use this for a host that
is permanently lost; on a running host, use vipd leave. Its disk holds the cluster's
keys: if it may be compromised, run vipd rotate.`,
		Example: "  vipd remove vm3",
		Args:    oneArgument("the name or id of a member", "vm3"),

		ValidArgsFunction: o.members,
		RunE: o.withClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, args []string) error {
			r.Node = args[0]
			if err := control.PostRemove.Call(ctx, daemon, r); err != nil {
				return err
			}
			if !r.DryRun {
				return o.show(c, done{}, r.Node+" was removed\nit has the cluster's keys: if that host or its disk may be compromised, run vipd rotate")
			}
			s, err := control.GetStatus.Call(ctx, daemon)
			if err != nil {
				return err
			}
			return o.show(c, done{}, wouldRemoveText(s, r.Node))
		}),
	}
	dryRunFlag(c, &r.DryRun)
	return o.withTwoVotersWarning(withConfirmation(o.withDaemonFlags(c), "remove that host from the cluster permanently?"))
}

// wouldRemoveText describes the cluster's fault tolerance without a member.
func wouldRemoveText(s control.Status, node string) string {
	voters := 0
	for _, m := range s.Cluster.Members {
		if m.Voter && m.Name != node && m.ID != node {
			voters++
		}
	}
	return display.Plain(fmt.Sprintf("%s would be removed from the cluster, which would then survive the loss of %d of its %s",
		node, (voters-1)/2, display.Plural(voters, "voter")))
}

func transferCommand(o *options) *cobra.Command {
	t := control.Transfer{}
	var at timeFlag
	c := &cobra.Command{
		Use:        "transfer [NODE]",
		Aliases:    []string{"switchover"},
		SuggestFor: []string{"failover", "move"},
		GroupID:    groupCluster,
		Short:      "Switch the VIP over to another member",
		Long: `Move the VIP and the service to NODE, or to the best eligible member. This takes
drain_time, and the time to stop the service and to start it on the other host.
A NODE that has just started is eligible after detect, and the command waits for that.

With --at, the switchover is scheduled for TIME and survives restarts. Only one can be
scheduled: a new one replaces it.`,
		Example: "  vipd transfer vm2\n  vipd transfer vm2 --at 02:00",
		Args:    optionalArgument("the name of one member", "vm2", "for the best eligible member"),

		ValidArgsFunction: o.members,
		RunE: o.withGroupClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, args []string) error {
			t.Node = strings.Join(args, "")
			t.At = time.Time(at)
			moved, err := control.PostTransfer.Call(ctx, daemon, t)
			if err != nil {
				return err
			}
			if t.Cancel {
				return o.show(c, moved, "no switchover is scheduled")
			}
			warnOfFailback(ctx, c, daemon, moved.To)
			if !t.At.IsZero() {
				return o.show(c, moved, scheduledText(moved, t.At, o.group))
			}
			if t.DryRun && moved.From != moved.To {
				return o.show(c, moved, display.Plain(moved.From+" would hand over to "+moved.To))
			}
			return o.show(c, moved, movedText(moved))
		}),
	}
	c.Flags().BoolVar(&t.Hasty, "no-drain", false, "do not prepare the successor, and do not wait for drain_time or the load balancer")
	c.Flags().Var(&at, "at", "schedule the switchover: 02:00 for the next 02:00 in this host's time zone, or an RFC 3339 time")
	c.Flags().BoolVar(&t.Cancel, "cancel", false, "cancel a switchover scheduled with --at")
	dryRunFlag(c, &t.DryRun)
	return o.withGroupFlags(c)
}

// scheduledText describes a scheduled switchover, in a group if one was named.
func scheduledText(m control.Moved, at time.Time, group string) string {
	cancel := "vipd transfer --cancel"
	if group != "" {
		cancel += " -g " + group
	}
	return display.Plain(fmt.Sprintf("the VIP moves to %s on %s; %s cancels that",
		cmp.Or(m.To, "the best eligible member"), at.Format("2006-01-02 15:04:05 MST"), cancel))
}

func movedText(m control.Moved) string {
	if m.From == m.To {
		return display.Plain(fmt.Sprintf("%s holds already, term %d", m.To, m.Term))
	}
	text := fmt.Sprintf("%s → %s in %s, term %d", m.From, m.To, display.Span(m.Took.Duration()), m.Term)
	if m.Starting {
		text += "; it is still starting the service, which may not be up yet"
	}
	return display.Plain(text)
}

// warnOfFailback warns if preemption will undo a switchover to the member named to. The
// switchover has succeeded, so a status that cannot be read is no error.
func warnOfFailback(ctx context.Context, c *cobra.Command, daemon *control.Client, to string) {
	s, err := control.GetStatus.Call(ctx, daemon)
	if err != nil {
		return
	}
	if name := preemptor(s.Cluster, to); name != "" {
		c.PrintErrln(display.Plain("warning: " + name + " has a higher priority than " + to + " and preempts, so it will take over the VIP"))
		c.PrintErrln(display.Plain("hint: to prevent that, run `vipd pause` on " + name))
	}
}

// preemptor returns the name of the member that would end up with the VIP by preempting holder, or "".
func preemptor(c control.Cluster, holder string) (name string) {
	at := slices.IndexFunc(c.Members, func(m control.Member) bool { return m.Name == holder })
	if at < 0 || c.Frozen != nil {
		return ""
	}
	highest := c.Members[at].Priority
	for _, m := range c.Members {
		eligible := m.Able && m.Healthy && !m.ServiceFailed
		if m.Preempt && eligible && m.Priority > highest {
			name = m.Name
			highest = m.Priority
		}
	}
	return name
}
