package main

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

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
