package main

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

func resumeCommand(o *options) *cobra.Command {
	c := o.memberCommand(&cobra.Command{
		Use:     "resume [NODE]",
		GroupID: groupCluster,
		Short:   "Return a paused host to service",
		Long: `Make this host, or the member NODE, eligible to hold the VIP again after vipd pause or
vipd service unmanage. It also ends any back-off, such as after a failed unit, hook or
holder check. It does not end vipd freeze or vipd service stop.`,
		Example: "  vipd resume\n  vipd resume vm2\n  vipd resume --all",
	}, control.PostResume, "%[1]s may hold the VIP again%[2]s")
	all := c.Flags().Bool("all", false, "end the back-offs of all running hosts; a paused one stays paused")
	one := c.RunE
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		switch {
		case !*all:
			err = one(c, args)
		case len(args) > 0:
			return control.UsageError("name one member, or use --all", "--all cannot be combined with a name")
		default:
			err = o.resumeAll(c)
		}
		if err == nil {
			o.noteStoppedServices(c)
		}
		return err
	}
	return c
}

// resumeAll ends the back-offs in each group, and says what it has done to each host.
func (o *options) resumeAll(c *cobra.Command) error {
	var lines []string
	if err := o.inGroups(c.Context(), func(daemon *control.Client) error {
		s, err := control.GetStatus.Call(c.Context(), daemon)
		if err != nil {
			return err
		}
		prefix := ""
		if s.Grouped() || s.Group != "" {
			prefix = "group " + s.GroupName() + ": "
		}
		did, err := endBackoffs(c.Context(), daemon, s)
		for _, line := range did {
			lines = append(lines, display.Plain(prefix+line))
		}
		return err
	}); err != nil {
		return err
	}
	if len(lines) == 0 {
		lines = []string{"there is no host to resume"}
	}
	return o.show(c, done{}, strings.Join(lines, "\n"))
}

// endBackoffs resumes the running members of one group that are not paused, and returns a line for each member that
// can hold. The holder is first, so that it can keep the VIP.
func endBackoffs(ctx context.Context, daemon *control.Client, s control.Status) (lines []string, err error) {
	members := slices.Clone(s.Cluster.Members)
	if i := slices.IndexFunc(members, func(m control.Member) bool { return m.Leader }); i > 0 {
		members = slices.Concat(members[i:i+1], members[:i], members[i+1:])
	}
	for _, m := range members {
		if m.Witness || m.Store != "" {
			continue
		}
		line, resumes := resumption(s, m)
		if resumes {
			err = errors.Join(err, control.PostResume.Call(ctx, daemon, control.Target{Node: m.Name}))
		}
		if !s.Bare() {
			lines = append(lines, m.Name+" "+line)
		}
	}
	return lines, err
}

// resumption says whether `vipd resume --all` resumes m, and what that means for it.
func resumption(s control.Status, m control.Member) (line string, resumes bool) {
	switch {
	case m.Stopped:
		return "was skipped: vipd is stopped there", false
	case m.Contact == nil && !m.Self, m.Contact != nil && *m.Contact > s.Cluster.Detect:
		return "was skipped: it is not known to be reachable", false
	case m.Paused:
		return "stays paused; vipd resume " + m.Name + " ends that", false
	case m.ServiceFailed:
		return "may try again: its service had failed, which no longer counts against it", true
	case m.Healthy, m.Excluded:
		return "was in no back-off", true
	}
	return "is in no back-off now; it was unhealthy: " + m.Reason, true
}

// noteStoppedServices says on stderr where a resumed host will not hold all the same.
func (o *options) noteStoppedServices(c *cobra.Command) {
	daemon, err := o.statusClient(c.Context())
	if err != nil {
		return
	}
	s, _ := control.GetStatus.Call(c.Context(), daemon) // the command has succeeded, and the zero Status is not stopped
	for _, part := range s.Parts() {
		what := "the service"
		flag := ""
		if s.Grouped() || s.Group != "" {
			what = "the service of group " + part.GroupName()
			flag = " -g " + part.GroupName()
		}
		if part.Stopped() {
			c.PrintErrln(display.Plain("note: " + what + " stays stopped until vipd service start" + flag))
		}
	}
}
