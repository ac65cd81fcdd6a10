package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

func simulateCommand(o *options) *cobra.Command {
	c := &cobra.Command{
		Use:     "simulate",
		GroupID: groupMonitoring,
		Short:   "Predict who would hold the VIP after a failure",
		Long: `Predict who would hold the VIP, and why, if the given checks failed and the given
members failed or were paused, all at once. Nothing is changed. Each flag can be
repeated.`,
		Example: "  vipd simulate --fail appsvc@vm1 --lose vm2",
		Args:    noArguments,
	}
	var suppose control.Suppose
	c.Flags().StringArrayVar(&suppose.Fail, "fail", nil, "assume that a check fails: `CHECK@NODE`")
	c.Flags().StringArrayVar(&suppose.Lose, "lose", nil, "assume that `NODE` is lost")
	c.Flags().StringArrayVar(&suppose.Pause, "pause", nil, "assume that `NODE` is paused")
	completeFlag(c, "lose", o.members)
	completeFlag(c, "pause", o.members)
	c.RunE = o.withGroupClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, _ []string) error {
		forecast, err := control.GetSimulate.Call(ctx, daemon, suppose)
		if err != nil {
			return err
		}
		return o.show(c, forecast, forecastText(forecast))
	})
	return o.withGroupFlags(c)
}

// forecastText names the next holder first, and then gives the reason for each member.
func forecastText(f control.Forecast) string {
	var lines []string
	switch {
	case f.After == "":
		lines = append(lines, "nobody would hold: "+f.Why)
	case f.After == f.Before:
		lines = append(lines, fmt.Sprintf("%s would keep the VIP: %s", f.After, f.Why))
	case f.Planned:
		lines = append(lines, fmt.Sprintf("%s would hand over to %s: %s", f.Before, f.After, f.Why))
	default:
		lines = append(lines, fmt.Sprintf("%s would take over from %s: %s", f.After, display.Name(f.Before), f.Why))
	}
	for _, m := range f.Members {
		lines = append(lines, fmt.Sprintf("  %s: %s", display.Fit(m.Name, display.NameWidth), m.Why))
	}
	for i := range lines {
		lines[i] = display.Plain(lines[i])
	}
	return strings.Join(lines, "\n")
}
