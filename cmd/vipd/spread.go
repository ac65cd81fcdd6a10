package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/spread"
	"github.com/vipd/vipd/internal/display"
)

// spreadResult is the output of `vipd spread -o json`.
type spreadResult struct {
	Moves []groupMove    `json:"moves"`
	Holds map[string]int `json:"holds"` // the number of groups per host afterwards
}

type groupMove struct {
	Group string `json:"group"`
	From  string `json:"from"`
	To    string `json:"to"`
}

func spreadCommand(o *options) *cobra.Command {
	var dryRun bool
	c := &cobra.Command{
		Use:        "spread",
		SuggestFor: []string{"balance", "rebalance"},
		GroupID:    groupCluster,
		Short:      "Distribute the groups evenly over the hosts",
		Long: `Switch groups over, one at a time, until healthy hosts of equal priority hold the same
number of groups, give or take one. Frozen groups stay. Run it on any member, for example
when a host has returned.`,
		Args: noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			result, err := o.spread(c.Context(), dryRun)
			if err != nil {
				return err
			}
			return o.show(c, result, result.text(dryRun))
		},
	}
	dryRunFlag(c, &dryRun)
	return o.withDaemonFlags(c)
}

// spread performs the switchovers, and stops at the first that fails.
func (o *options) spread(ctx context.Context, dryRun bool) (spreadResult, error) {
	ctx, end := control.BeginProgress(ctx, "the groups to move, one at a time")
	defer end()
	result := spreadResult{Moves: []groupMove{}, Holds: make(map[string]int)}
	clients, err := o.parts(ctx)
	if err != nil {
		return result, err
	}
	s, err := control.GetStatus.Call(ctx, clients[0].Client)
	if err != nil {
		return result, err
	}
	if s.Cluster.ID == "" {
		_, err := control.GetLeader.Call(ctx, clients[0].Client) // says how to become a member
		return result, err
	}
	if noHolder := slices.Concat(s.Unheld(), s.Unknown()); len(noHolder) > 0 {
		return result, &control.Error{Message: "no holder is known for " + strings.Join(noHolder, ", "), Advice: "see `vipd status`", Code: control.CodeFailed}
	}
	var groups []spread.Group
	for _, part := range s.Parts() {
		groups = append(groups, spread.Group{Name: part.GroupName(), Holder: part.Holder.Name, Equals: equalsOfHolder(part)})
		result.Holds[part.Holder.Name]++
	}
	for _, m := range spread.Plan(groups) {
		at := slices.IndexFunc(clients, func(c grouped) bool { return c.group == m.Group })
		if at < 0 {
			continue // the group has started since the first query
		}
		if _, err := control.PostTransfer.Call(ctx, clients[at].Client, control.Transfer{Node: m.To, DryRun: dryRun}); err != nil {
			return result, fmt.Errorf("group %s, after %d other switchovers: %w", m.Group, len(result.Moves), err)
		}
		result.Moves = append(result.Moves, groupMove{m.Group, m.From, m.To})
		result.Holds[m.From]--
		result.Holds[m.To]++
	}
	return result, nil
}

// equalsOfHolder returns the members that could take a group over now, and have the holder's priority.
func equalsOfHolder(s control.Status) (names []string) {
	at := slices.IndexFunc(s.Cluster.Members, func(m control.Member) bool { return m.Name == s.Holder.Name })
	if at < 0 || s.Cluster.Frozen != nil {
		return nil
	}
	holder := s.Cluster.Members[at]
	for _, m := range s.Cluster.Members {
		reachable := m.Contact != nil && *m.Contact < s.Cluster.Detect
		eligible := reachable && m.Voter && m.Healthy
		canServe := !m.ServiceFailed && m.SlowHook == "" && m.NoService == ""
		likeHolder := m.Priority == holder.Priority && slices.Equal(m.Addresses, holder.Addresses)
		if eligible && canServe && likeHolder {
			names = append(names, m.Name)
		}
	}
	return names
}

func (r spreadResult) text(dryRun bool) string {
	var lines, loads []string
	moved := "%s: %s → %s"
	holds := "%s holds %d"
	if dryRun {
		moved = "%s: %s would hand over to %s"
		holds = "%s would hold %d"
	}
	for _, m := range r.Moves {
		lines = append(lines, display.Plain(fmt.Sprintf(moved, m.Group, m.From, m.To)))
	}
	for _, name := range slices.Sorted(maps.Keys(r.Holds)) {
		loads = append(loads, fmt.Sprintf(holds, name, r.Holds[name]))
	}
	summary := strings.Join(loads, ", ")
	if len(r.Moves) == 0 {
		summary = "no switchover between healthy hosts of equal priority would spread the groups better: " + summary
	}
	return strings.Join(append(lines, display.Plain(summary)), "\n")
}
