package main

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/view/explain"
	"github.com/vipd/vipd/internal/view/statustext"
)

func explainCommand(o *options) *cobra.Command {
	return o.withGroupFlags(&cobra.Command{
		Use:     "explain [TIME|N]",
		GroupID: groupMonitoring,
		Short:   "Explain a failover or switchover",
		Long: `Collect all members' events around a move of the VIP, and show why it moved, the
measured downtime, a timeline, and what would have shortened it.

Without an argument, it explains the last move, or why there is no holder now. N selects
the Nth most recent move, and TIME the move nearest to that time in this host's time
zone. Members keep events for hours to days, and only saved events survive a restart.`,
		Example: "  vipd explain\n  vipd explain 2\n  vipd explain 03:12\n  vipd explain '2026-11-28 03:12'",
		Args:    optionalArgument("a time or a number", "03:12", "for the last move"),
		RunE: o.withGroupClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, args []string) error {
			incident, err := incident(ctx, daemon, strings.Join(args, ""), time.Now())
			if err != nil {
				return err
			}
			return o.show(c, incident, statustext.Incident(incident, time.Local, display.StyleFor(c.OutOrStdout())))
		}),
	})
}

// incident collects the events around the change of holder that which selects;
// see [choose].
func incident(ctx context.Context, daemon *control.Client, which string, now time.Time) (explain.Incident, error) {
	s, err := control.GetStatus.Call(ctx, daemon)
	if err != nil {
		return explain.Incident{}, err
	}
	change, err := choose(s.History, which, now)
	if err != nil {
		return explain.Incident{}, err
	}
	period := explain.Around(change)
	if which == "" && s.Holder == nil && !s.HolderUnknown() { // the outage may have lasted for days
		change = explain.Unheld(change, now)
		period.To = now
	}
	evidence, err := control.GetEvidence.Call(ctx, daemon, period)
	if err != nil {
		return explain.Incident{}, err
	}
	i := explain.Incident{Change: change, Downtime: s.DowntimeAt(change), Detect: s.Cluster.Detect, Evidence: evidence}
	d := s.Downtime
	hasLater := len(d) > 0 && d[0].FromTerm >= change.Term && (i.Downtime == nil || *i.Downtime != d[0])
	if which == "" && hasLater {
		i.Later = &d[0]
	}
	return i, nil
}

// choose returns the change that which selects: the Nth most recent, the
// nearest to a time, or for "" the latest.
func choose(history []control.Change, which string, now time.Time) (control.Change, error) {
	if len(history) == 0 {
		return control.Change{}, &control.Error{Message: "the VIP has not moved yet", Code: control.CodeFailed}
	}
	if which == "" {
		return history[0], nil
	}
	if n, err := strconv.Atoi(which); err == nil {
		if n < 1 || n > len(history) {
			return control.Change{}, control.UsageError("`vipd history` shows them", "there is no move %d: the history has %d", n, len(history))
		}
		return history[n-1], nil
	}
	at, ofDay, ok := parseTime(which, now)
	if !ok {
		return control.Change{},
			control.UsageError("vipd explain 03:12, or '2026-11-28 03:12', or the number of the move, 1 for the last",
				"%q is neither a time nor a number", which)
	}
	if ofDay && at.After(now) {
		at = at.AddDate(0, 0, -1)
	}
	return slices.MinFunc(history, func(a, b control.Change) int {
		return int(a.Time.Sub(at).Abs() - b.Time.Sub(at).Abs())
	}), nil
}
