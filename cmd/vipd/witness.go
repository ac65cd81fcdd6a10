package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

func witnessCommand(o *options) *cobra.Command {
	return group(&cobra.Command{
		Use:     "witness",
		GroupID: groupCluster,
		Short:   "Keep the third vote of two hosts in an object store",
		Long: `Two hosts cannot tell a failure from a network partition, so neither may continue
alone. A witness breaks the tie. The best one is a third host, which can be small: run
vipd join with --witness on it.

Without such a host, these commands keep the witness's vote in an object store that both
hosts can reach: Azure Blob Storage, Amazon S3, or a machine that runs vipd witness serve.
If you can have no witness, see vipd pair --help.`,
	}, witnessAddCommand(o), witnessStatusCommand(o), witnessRemoveCommand(o), witnessServeCommand(), witnessTokenCommand(o))
}

func witnessAddCommand(o *options) *cobra.Command {
	return o.withDaemonFlags(&cobra.Command{
		Use:   "add URL",
		Short: "Add a witness in an object store",
		Long: `Add a witness in the object store at URL. Each host first tests that the store supports
conditional writes; if one cannot use it, nothing is changed. The VIP does not move.

The hosts use their cloud identity, or the keys in witness.credentials_file. Run this
on any member while all hosts are up.`,
		Example: "  vipd witness add azure://ACCOUNT/CONTAINER\n  vipd witness add 's3://BUCKET?region=eu-central-1'\n" +
			"  vipd witness add vipd://witness.example.org/CLUSTER",
		Args: oneArgument("the URL of a store", "azure://ACCOUNT/CONTAINER"),
		RunE: o.withClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, args []string) error {
			if pair.IsURL(args[0]) {
				return o.formPair(ctx, c, daemon, args[0])
			}
			if err := control.PostWitnessAdd.Call(ctx, daemon, control.WitnessPlace{URL: args[0]}); err != nil {
				return err
			}
			s, err := control.GetStatus.Call(ctx, daemon)
			if err != nil {
				return err
			}
			vote := " votes; "
			if len(s.Cluster.Members) <= 2 && !slices.ContainsFunc(s.Cluster.Members, func(m control.Member) bool { return m.Store != "" && m.Voter }) {
				vote = " gets its vote when a second host joins; until then "
			}
			return o.show(c, done{}, display.Plain("the witness in "+args[0]+vote+faultToleranceText(s))+slowText(s))
		}),
	})
}

// faultToleranceText says how many voter failures the cluster tolerates.
func faultToleranceText(s control.Status) string {
	voters := 0
	for _, m := range s.Cluster.Members {
		if m.Voter {
			voters++
		}
	}
	return fmt.Sprintf("the service survives the loss of %d of %s", (voters-1)/2, display.Plural(voters, "voter"))
}

// slowText says that the store is too slow for detect; "" if it is not.
func slowText(s control.Status) string {
	if s.Cluster.Witness == nil || s.Cluster.Witness.Slow(s.Cluster.Detect) == 0 {
		return ""
	}
	return fmt.Sprintf("\na write to the store takes %s: if the standby host is lost, the VIP is down for up to %s; `vipd doctor` says what helps",
		display.Span(s.Cluster.Witness.Write.Duration()), display.Span(s.Cluster.Witness.Slow(s.Cluster.Detect).Duration()))
}

func witnessRemoveCommand(o *options) *cobra.Command {
	return withConfirmation(o.withDaemonFlags(&cobra.Command{
		Use:   "remove",
		Short: "Remove the witness from the cluster",
		Long: `Remove the witness from the cluster, even if its object or the whole store is lost.
All hosts must be up. If two hosts remain, both are needed until you add another witness
or a third host, or make them a pair with vipd pair.`,
		Args: noArguments,
		RunE: o.withClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, _ []string) error {
			if s, err := control.GetStatus.Call(ctx, daemon); err == nil && s.Cluster.Pair != nil {
				return &control.Error{Message: noWitnessInPair(s), Advice: "`vipd pair off` ends the pair", Code: control.CodeFailed}
			}
			if err := control.PostWitnessRemove.Call(ctx, daemon); err != nil {
				return err
			}
			s, err := control.GetStatus.Call(ctx, daemon)
			if err != nil {
				return err
			}
			return o.show(c, done{}, "the cluster has no witness in a store now; "+faultToleranceText(s))
		}),
	}), "remove the witness from the cluster?")
}

func witnessStatusCommand(o *options) *cobra.Command {
	return o.withDaemonFlags(&cobra.Command{
		Use:   "status",
		Short: "Show each host's view of the witness",
		Long: `Show each host's view of the witness: whether the host needs it now, when the store
last responded, and how long writes take.

In the normal state (calm), a host holds with the other hosts' votes and writes nothing.
A degraded host cannot reach another host, and holds with the witness's vote.`,
		Args: noArguments,
		RunE: o.withClient(func(ctx context.Context, c *cobra.Command, daemon *control.Client, _ []string) error {
			views, err := control.GetWitness.Call(ctx, daemon)
			if err != nil {
				return err
			}
			if len(views) == 0 {
				if s, err := o.statusOfAnyGroup(ctx); err == nil && s.Cluster.Pair != nil {
					return o.show(c, views, noWitnessInPair(s)+"; `vipd pair` says what that means")
				}
			}
			return o.show(c, views, witnessText(views, time.Now()))
		}),
	})
}

func noWitnessInPair(s control.Status) string {
	return "the cluster has no witness: it is a pair in the mode " + display.Plain(s.Cluster.Pair.Mode)
}

// witnessText formats the members' views of the witness: a summary, a line for
// each host, and the problems.
func witnessText(views []control.WitnessView, now time.Time) string {
	i := slices.IndexFunc(views, func(v control.WitnessView) bool { return v.Missing == "" })
	if i < 0 {
		return "the cluster has no witness in a store: vipd witness add --help"
	}
	rows := [][]string{{"HOST", "STATE", "SINCE", "STORE ANSWERED", "WRITES TAKE", "COUNTER"}}
	wrong := []string(nil)
	for _, v := range views {
		rows = append(rows, witnessRow(v, now))
		if what := v.Missing + v.Trouble; what != "" {
			wrong = append(wrong, "  ! "+display.Plain(v.Name+": "+what))
		}
	}
	lines := []string{display.Plain("the witness in "+views[i].URL) + " " + witnessVerdict(views), ""}
	return strings.Join(slices.Concat(lines, display.Table(rows, display.NameWidth), wrong), "\n")
}

// witnessVerdict summarizes whether the witness is usable by the hosts that
// responded.
func witnessVerdict(views []control.WitnessView) string {
	some := func(is func(control.WitnessView) bool) bool {
		return slices.ContainsFunc(views, func(v control.WitnessView) bool { return v.Missing == "" && is(v) })
	}
	switch {
	case some(func(v control.WitnessView) bool { return v.Lost }):
		return "IS LOST"
	case !some(func(v control.WitnessView) bool { return v.Voter }):
		return "has no vote yet"
	case !some(func(v control.WitnessView) bool { return v.Trouble == "" }):
		return "CAN'T VOTE NOW"
	}
	return "votes"
}

func witnessRow(v control.WitnessView, now time.Time) []string {
	if v.Missing != "" {
		return []string{display.Plain(v.Name), "?", "-", "-", "-", "-"}
	}
	state := display.Plain(v.State)
	answered := "never"
	writes := "-"
	switch {
	case v.Lost:
		state = "LOST"
	case v.State == control.WitnessDegraded:
		state = "DEGRADED"
	}
	if v.Contact != nil {
		answered = display.Span(v.Contact.Duration()) + " ago"
	}
	if v.Write > 0 {
		writes = display.Span(v.Write.Duration())
	}
	return []string{display.Plain(v.Name), state, display.Clock(v.Since, now), answered, writes, strconv.FormatUint(v.Counter, 10)}
}
