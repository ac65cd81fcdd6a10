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

func drillCommand(o *options) *cobra.Command {
	var order control.DrillOrder
	c := &cobra.Command{
		Use:     "drill [KIND]",
		GroupID: groupCluster,
		Short:   "Test a switchover or failover, and measure the downtime",
		Long: `Move the VIP while the other members probe the service every 10 ms, and report
what clients saw. KIND is the scenario:

  transfer  a switchover by an operator (default)
  check     a check fails on the holder
  stop      vipd is stopped on the holder, then started again
  crash     the holder closes its gate and stops responding for a while; not in a pair

All members must be healthy. The drill continues if this command is interrupted.`,
		Example: "  vipd drill transfer --to vm2 --back\n  vipd drill crash",
		Args:    optionalArgument("one of "+strings.Join(control.DrillKinds(), ", "), "crash", "for a transfer"),

		ValidArgs: control.DrillKinds(),
		RunE: o.withGroupClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, args []string) error {
			order.Kind = cmp.Or(strings.Join(args, ""), "transfer")
			drill, err := control.PostDrill.Call(ctx, daemon, order)
			if err != nil {
				return err
			}
			if order.DryRun {
				return o.show(c, drill, display.Plain(fmt.Sprintf("%s would hand over to %s: %s", drill.From, drill.Foretold, drill.Why)))
			}
			c.PrintErrln(display.Plain(fmt.Sprintf("%s hands over in a drill (%s), which continues even if this command is interrupted", drill.From, drill.Kind)))
			drills, err := awaitDrill(ctx, daemon, drill)
			if err != nil {
				return err
			}
			if err := o.show(c, drills[0], drillText(drills[0], drills[1:])); err != nil || drills[0].Failure == "" {
				return err
			}
			return &control.Error{Message: "the drill failed: " + drills[0].Failure, Advice: "`vipd status` shows the current state", Code: control.CodeFailed}
		}),
	}
	c.Flags().StringVar(&order.Node, "to", "", "in a transfer, the target `NODE`")
	c.Flags().BoolVar(&order.Back, "back", false, "move the VIP back afterwards")
	completeFlag(c, "to", o.members)
	dryRunFlag(c, &order.DryRun)
	return withConfirmation(o.withGroupFlags(c), "the VIP will move and clients will be interrupted; continue?")
}

// awaitDrill waits until a drill is over, and returns it followed by the
// earlier drills. It ignores errors, because the drill may be stopping the
// local daemon.
func awaitDrill(ctx context.Context, daemon *control.Client, begun control.Drill) ([]control.Drill, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, control.DrillLimit+time.Minute, &control.Error{
		Message: "the member that runs the drill reported no result", Advice: "`vipd status` shows the current state", Code: control.CodeFailed,
	})
	defer cancel()
	ctx, end := control.BeginProgress(ctx, "the drill to end, and all members to be healthy again")
	defer end()
	for {
		drills, _ := control.GetDrills.Call(ctx, daemon)
		i := slices.IndexFunc(drills, func(d control.Drill) bool { return d.Time.Equal(begun.Time) && d.Over })
		if i >= 0 {
			return drills[i:], nil
		}
		select {
		case <-time.After(200 * time.Millisecond):
		case <-ctx.Done():
			return nil, fmt.Errorf("the drill continues: %w", context.Cause(ctx))
		}
	}
}

// drillText formats the report on a drill. before lists the earlier drills,
// newest first.
func drillText(d control.Drill, before []control.Drill) string {
	lines := []string{fmt.Sprintf("%s → %s in a drill (%s)", d.From, display.Name(d.To), d.Kind)}
	add := func(format string, args ...any) { lines = append(lines, "  "+fmt.Sprintf(format, args...)) }
	if d.Unheld != nil {
		add("no holder for %s", display.Span(d.Unheld.Duration()))
	}
	if len(d.Views) == 0 {
		add("no other member could watch the service from outside")
	}
	for _, v := range d.Views {
		if v.Failure != "" {
			add("%s could not watch the service: %s", v.Host, v.Failure)
			continue
		}
		add("no answer for %s: %s asked %s %d times, %d failed", display.Span(v.Outage.Duration()), v.Host, v.Target, v.Asked, v.Lost)
		add("two hosts answered: %s", v.Two)
	}
	add("predicted %s: %s", d.Foretold, d.Why)
	for _, s := range d.Steps {
		add("%s", control.Because(fmt.Sprintf("%s: %s, %s", s.Host, s.What, display.Span(s.Took.Duration())), s.Err))
	}
	if d.Whole > 0 {
		add("all members were healthy again after %s", display.Span(d.Whole.Duration()))
	}
	if d.Back != "" {
		add("%s", d.Back)
	}
	for _, b := range before {
		add("before: %s", pastDrill(b))
	}
	for i := range lines {
		lines[i] = display.Plain(lines[i])
	}
	return strings.Join(lines, "\n")
}

// pastDrill returns a drill in one line.
func pastDrill(d control.Drill) string {
	text := fmt.Sprintf("%s %s %s → %s, ", d.Time.Local().Format(time.DateTime), d.Kind, d.From, display.Name(d.To))
	switch {
	case !d.Over:
		return text + "with an unknown result"
	case d.Failure != "":
		return text + "failed: " + d.Failure
	case d.Outage == nil:
		return text + "not watched"
	}
	return text + "no answer for " + display.Span(d.Outage.Duration())
}
