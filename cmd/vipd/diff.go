package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

func diffCommand(o *options) *cobra.Command {
	return o.withDaemonFlags(&cobra.Command{
		Use:        "diff",
		SuggestFor: []string{"compare"},
		GroupID:    groupMonitoring,
		Short:      "Show the settings in which the hosts differ",
		Long: `Compare the running configurations of all hosts, and show each difference side by side.
Keys that belong to one host, such as node.priority, are left out. So are the arguments
of scripts and other possible secrets.

If a difference is intended, list its key under may_differ in the configuration.`,
		Args: noArguments,
		RunE: o.withClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, _ []string) error {
			diff, err := control.GetDiff.Call(ctx, daemon)
			if err != nil {
				return err
			}
			return o.show(c, diff, diffText(diff))
		}),
	})
}

// diffText returns a table with a row for each key and a column for each host.
func diffText(diff control.Diff) string {
	lines := []string{"no differences between " + display.Plain(strings.Join(diff.Hosts, ", "))}
	if len(diff.Differences) > 0 {
		lines = display.Table(diffRows(diff))
	}
	if slices.ContainsFunc(diff.Differences, hasHiddenVariants) {
		lines = append(lines, "Numbers mark values that only look the same: they differ in the part that … hides,",
			"or they name the host itself in one file and a peer in another.")
	}
	for _, skipped := range diff.Skipped {
		lines = append(lines, display.Plain("? "+skipped.Host+" is not compared: "+skipped.Why))
	}
	return strings.Join(lines, "\n")
}

func diffRows(diff control.Diff) [][]string {
	rows := [][]string{append([]string{"KEY"}, diff.Hosts...)}
	for _, d := range diff.Differences {
		row := []string{d.Key}
		for _, host := range diff.Hosts {
			row = append(row, diffCell(d, host))
		}
		if d.Intended {
			row = append(row, "(may_differ)")
		}
		rows = append(rows, row)
	}
	for _, row := range rows {
		for i := range row {
			row[i] = display.Plain(row[i])
		}
	}
	return rows
}

// diffCell returns a host's value. It is empty if the key does not apply to the host.
func diffCell(d drift.Difference, host string) string {
	entry, applies := d.On(host)
	switch {
	case !applies:
		return ""
	case entry.Variant == 0:
		return "not set"
	case hasHiddenVariants(d):
		return fmt.Sprintf("%s (%d)", entry.Text, entry.Variant)
	}
	return entry.Text
}

// hasHiddenVariants reports whether two values look the same, and are not.
func hasHiddenVariants(d drift.Difference) bool {
	return slices.ContainsFunc(d.Hosts, func(a drift.Entry) bool {
		return slices.ContainsFunc(d.Hosts, func(b drift.Entry) bool {
			return a.Text == b.Text && a.Variant != b.Variant
		})
	})
}
