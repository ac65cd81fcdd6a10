package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/config/rollout"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

// reloadAll is `vipd reload --all`. As text, it prints each step as soon as it is done.
func (o *options) reloadAll(ctx context.Context, c *cobra.Command, daemon *control.Client, dryRun bool) error {
	send := func(ctx context.Context, order rollout.Order) (rollout.Answer, error) {
		return control.PostReloadMember.Call(ctx, daemon, control.MemberReload(order))
	}
	say := func(lines []string) {
		for _, line := range lines {
			if o.format == formatText {
				_, _ = fmt.Fprintln(c.OutOrStdout(), line) // a closed pipe must not stop the hosts halfway
			}
		}
	}
	ctx, end := control.BeginProgress(ctx, "all hosts to validate and reload their files")
	defer end()
	plan, err := control.PostReloadPlan.Call(ctx, daemon, control.NoArguments{})
	if err != nil {
		return err
	}
	r := &plan
	say(planLines(r))
	failure := validationFailure(r)
	if failure == nil && !dryRun {
		// Apply overwrites the hosts' warnings, so the ones that the plan has shown are copied first.
		shown := slices.Clone(r.Hosts)
		r.Apply(ctx, send, func(h rollout.Participant) { say(outcomeLines(h, shown)) })
		failure = applyFailure(r)
	}
	if o.format == formatJSON {
		// The JSON is printed after a failure too, since it says how far each host has come.
		return cmp.Or(failure, o.show(c, r, ""))
	}
	return failure
}

// planLines shows what each host would change, and what that does to the VIPs.
func planLines(r *rollout.Rollout) (lines []string) {
	for i, h := range r.Hosts {
		if h.State != rollout.Valid {
			lines = append(lines, failureLines(h)...)
			continue
		}
		headline := display.Plural(len(h.Changes)+h.Omitted, "change") + " to apply"
		changes := h.Changes
		same := slices.IndexFunc(r.Hosts[:i], func(o rollout.Participant) bool {
			return o.State == h.State && o.Plan == h.Plan
		})
		switch {
		case len(changes) == 0:
			headline = "no changes"
		case same >= 0 && !slices.ContainsFunc(changes, hidesSomething):
			headline = "the same changes as " + r.Hosts[same].Name
			changes = nil
		case h.Omitted > 0:
			headline += ", of which these are the first"
		}
		lines = append(lines, hostLines(h.Name, headline, changes, h.Warnings)...)
	}
	lines = append(lines, comparisonLines(r)...)
	for _, f := range r.Forecasts {
		lines = append(lines, display.Plain(forecastLine(f)))
	}
	return lines
}

// comparisonLines shows in what the hosts would differ after the reload.
func comparisonLines(r *rollout.Rollout) (lines []string) {
	if len(r.NewDifferences) > 0 {
		hosts := slices.Sorted(slices.Values(r.Named(rollout.Valid)))
		lines = append(lines, "the files differ:")
		for line := range strings.SplitSeq(diffText(control.Diff{Hosts: hosts, Differences: r.NewDifferences}), "\n") {
			lines = append(lines, "  "+line)
		}
	}
	if len(r.OldDifferences) > 0 {
		lines = append(lines, "! the hosts will still differ in "+keyList(r.OldDifferences)+"; see `vipd diff`")
	}
	for _, skipped := range r.Skipped {
		const format = "? the file of %s is not compared in full: %s; run `vipd diff` afterwards"
		lines = append(lines, display.Plain(fmt.Sprintf(format, skipped.Host, skipped.Why)))
	}
	return lines
}

func keyList(differences []drift.Difference) string {
	var keys []string
	for _, d := range differences {
		keys = append(keys, d.Key)
	}
	return display.Fit(display.Plain(strings.Join(keys, ", ")), 200)
}

// hidesSomething reports whether a change may differ from another that looks the same.
func hidesSomething(c rollout.Change) bool { return strings.Contains(c.From+c.To, "…") }

func hostLines(host, headline string, changes []rollout.Change, warnings []string) []string {
	var settings []control.Setting
	for _, c := range changes {
		settings = append(settings, control.Setting{Key: display.Plain(c.Key), From: c.From, To: c.To})
	}
	lines := []string{display.Plain(host + ": " + headline)}
	for _, line := range changeLines(settings, warnings) {
		lines = append(lines, "  "+line)
	}
	return lines
}

// failureLines says why a host has not validated or applied its file.
func failureLines(h rollout.Participant) []string {
	if h.Error != "" {
		return []string{display.Plain(h.Name + ": " + h.Error)}
	}
	lines := []string{display.Plain(h.Name + ": cannot apply its file")}
	for line := range strings.SplitSeq(strings.Join(h.Refusals, "\n"), "\n") {
		lines = append(lines, "  "+display.Plain(line))
	}
	return lines
}

func forecastLine(f rollout.Forecast) string {
	line := map[rollout.Verdict]string{
		rollout.Stays:    "the VIP stays on ",
		rollout.MayMove:  "the VIP may move away from ",
		rollout.Moves:    "THE VIP WILL MOVE away from ",
		rollout.Released: "THE VIP WILL BE REMOVED from ",
	}[f.Verdict] + f.Holder
	if f.Group != "" {
		line = "group " + f.Group + ": " + line
	}
	if f.Why != "" {
		line += ": " + f.Why
	}
	return line
}

// outcomeLines says whether a host has applied its file. It leaves out the warnings that the plan has shown.
func outcomeLines(h rollout.Participant, plan []rollout.Participant) []string {
	if h.State != rollout.Applied {
		return failureLines(h)
	}
	shown := plan[slices.IndexFunc(plan, func(o rollout.Participant) bool { return o.Name == h.Name })].Warnings
	warnings := slices.DeleteFunc(slices.Clone(h.Warnings), func(w string) bool { return slices.Contains(shown, w) })
	if len(h.Changes)+len(warnings) == 0 {
		return nil
	}
	return hostLines(h.Name, "applied", nil, warnings)
}

// validationFailure returns an error unless the hosts may apply their files.
func validationFailure(r *rollout.Rollout) error {
	if refused := r.Named(rollout.Refused); len(refused) > 0 {
		return &control.Error{
			Message: "nothing was changed on any host: the file is refused on " + strings.Join(refused, ", "),
			Advice:  "correct it there, and run the command again", Code: control.CodeUsage,
		}
	}
	if silent := r.Named(rollout.Unreachable); len(silent) > 0 {
		return &control.Error{
			Message: "nothing was changed on any host: the file was not validated on " + strings.Join(silent, ", "),
			Advice:  "to go on without that, run `vipd reload` on each host, the holder last", Code: control.CodeFailed,
		}
	}
	if len(r.NewDifferences) == 0 {
		return nil
	}
	advice := "make the files agree, or list an intended difference under may_differ, and run the command again"
	if slices.ContainsFunc(r.NewDifferences, drift.Difference.IsInVIPs) {
		advice = "list the same VIPs in all files, and run the command again"
	}
	return &control.Error{
		Message: "nothing was changed on any host: the files differ in " + keyList(r.NewDifferences),
		Advice:  advice, Code: control.CodeUsage,
	}
}

// applyFailure returns an error that says which hosts have changed, unless all have applied their files.
func applyFailure(r *rollout.Rollout) error {
	if r.All(rollout.Applied) {
		return nil
	}
	var changed, unchanged []string
	for _, h := range r.Hosts {
		switch {
		case h.State == rollout.Applied && len(h.Changes) > 0:
			changed = append(changed, h.Name)
		case h.State != rollout.Unknown:
			unchanged = append(unchanged, h.Name)
		}
	}
	message := "the reload has stopped; changed: " + cmp.Or(strings.Join(changed, ", "), "no host")
	if unknown := r.Named(rollout.Unknown); len(unknown) > 0 {
		message += "; may have changed: " + strings.Join(unknown, ", ")
	}
	if len(unchanged) > 0 {
		message += "; not changed: " + strings.Join(unchanged, ", ")
	}
	return &control.Error{
		Message: message, Code: control.CodeFailed,
		Advice: "fix the cause, and run `vipd reload --all` again; `vipd diff` shows how the hosts differ now",
	}
}
