package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hint"
)

// withGroupFlags is [options.withDaemonFlags] for a command that applies to a group. It also
// adds the flag --group.
func (o *options) withGroupFlags(c *cobra.Command) *cobra.Command {
	c.Flags().StringVarP(&o.group, "group", "g", "", "the VIP group `NAME`, if the configuration has groups")
	completeFlag(c, "group", func(c *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		daemon, err := o.client()
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		s, _ := control.GetStatus.Call(c.Context(), daemon) // the zero Status has no groups
		return groupsOf(s), cobra.ShellCompDirectiveNoFileComp
	})
	return o.withDaemonFlags(c)
}

// groupsOf returns the names of the groups that have addresses.
func groupsOf(s control.Status) []string {
	var names []string
	for _, part := range s.Parts() {
		names = append(names, part.GroupName())
	}
	return names
}

// withGroupClient is [options.withClient] for a command that applies to one group.
// Without --group, that is the default group, or the only group.
func (o *options) withGroupClient(ask func(context.Context, *cobra.Command, *control.Client, []string) error) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		daemon, err := o.groupClient(c.Context())
		if err != nil {
			return err
		}
		return ask(c.Context(), c, daemon, args)
	}
}

// groupClient returns a client for the group that the options name.
func (o *options) groupClient(ctx context.Context) (*control.Client, error) {
	socket, unit, err := o.daemon()
	if err != nil {
		return nil, err
	}
	known := groupsAt(socket)
	if slices.Contains(known, o.group) {
		at := config.GroupSocket(socket, o.group)
		if !exists(at) && exists(socket) {
			return nil, hint.New(fmt.Sprintf("group %q is not active on this host", o.group),
				"retry if the daemon has just started; a group that no member configures is dormant")
		}
		return control.NewClient(at, unit), nil
	}
	top := control.NewClient(socket, unit)
	if o.group == "" && len(known) == 0 {
		return top, nil
	}
	s, err := control.GetStatus.Call(ctx, top)
	if err != nil {
		return nil, err
	}
	if len(s.Groups) == 0 { // the daemon has just started
		for _, name := range s.Active {
			s.Groups = append(s.Groups, control.Status{Group: name})
		}
	}
	switch names := groupsOf(s); {
	case !s.Bare() && (o.group == "" || o.group == s.GroupName()):
		return top, nil
	case o.group == "" && len(names) == 1:
		return control.NewClient(config.GroupSocket(socket, names[0]), unit), nil
	case o.group == "":
		return nil, control.UsageError("add -g "+strings.Join(names, ", or -g "), "there are several VIP groups")
	case !s.Grouped():
		return nil, control.UsageError("leave out -g: the configuration has no groups", "there is no group %q", o.group)
	default:
		return nil, control.UsageError("the groups are "+strings.Join(names, ", "), "there is no group %q", o.group)
	}
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// statusClient returns a client for the status of the group that --group names, and without the flag for
// that of all groups.
func (o *options) statusClient(ctx context.Context) (*control.Client, error) {
	if o.group == "" {
		return o.client()
	}
	return o.groupClient(ctx)
}

// groupsAt returns the groups that the daemon with that socket has run since
// boot. It reads the lock files instead of querying the daemon, so that no
// group is missed while the daemon starts.
func groupsAt(socket string) []string {
	pattern := config.GroupSocket(socket, "*")
	before, after, _ := strings.Cut(pattern, "*")
	var names []string
	for _, path := range control.Claimed(pattern) {
		names = append(names, strings.TrimSuffix(strings.TrimPrefix(path, before), after))
	}
	return names
}

// statusOfAnyGroup returns a status for what all groups have in common. It prefers a named group, since the default
// group's status includes all others, and so asks all their leaders.
func (o *options) statusOfAnyGroup(ctx context.Context) (control.Status, error) {
	socket, unit, err := o.daemon()
	if err != nil {
		return control.Status{}, err
	}
	groups := groupsAt(socket)
	if i := slices.IndexFunc(groups, func(name string) bool { return exists(config.GroupSocket(socket, name)) }); i >= 0 {
		s, err := control.GetStatus.Call(ctx, control.NewClient(config.GroupSocket(socket, groups[i]), unit))
		if err == nil && s.Holder != nil { // a group without a holder may be forming, or behind
			return s, nil
		}
	}
	return control.GetStatus.Call(ctx, control.NewClient(socket, unit))
}

// grouped is a client for one group.
type grouped struct {
	*control.Client
	group string
}

// parts returns a client for the group that --group names or, without the flag,
// for every group, the default group first.
func (o *options) parts(ctx context.Context) ([]grouped, error) {
	socket, unit, err := o.daemon()
	if err != nil {
		return nil, err
	}
	if o.group != "" {
		daemon, err := o.groupClient(ctx)
		return []grouped{{daemon, o.group}}, err
	}
	top := control.NewClient(socket, unit)
	all := []grouped{{top, ""}}
	if len(groupsAt(socket)) == 0 {
		return all, nil
	}
	s, err := o.statusOfAnyGroup(ctx)
	all[0].group = s.Instance
	for _, name := range s.Active {
		all = append(all, grouped{control.NewClient(config.GroupSocket(socket, name), unit), name})
	}
	return all, err
}

// inGroups sends a command to each of [options.parts], continuing after errors.
func (o *options) inGroups(ctx context.Context, order func(*control.Client) error) error {
	all, err := o.parts(ctx)
	if err != nil {
		return err
	}
	_, end := control.BeginProgress(ctx, "each group in turn")
	defer end()
	var failures []error
	texts := make(map[string]bool)
	for _, p := range all {
		if err := order(p.Client); err != nil {
			failures = append(failures, fmt.Errorf("group %s: %w", p.group, err))
			texts[err.Error()] = true
		}
	}
	if len(failures) == len(all) && len(texts) == 1 {
		return errors.Unwrap(failures[0]) // the same error everywhere: omit the group
	}
	return errors.Join(failures...)
}
