package main

import (
	"fmt"
	"io"
	"slices"
	"time"
)

// goal is a limit that vipd promises to keep.
type goal struct {
	what     string
	got, max float64
	measured bool
}

// writeGoals writes which goals vipd has reached. Each column of vipd has its own goals.
func writeGoals(w io.Writer, columns []column) {
	for _, c := range columns {
		goals := slices.DeleteFunc(c.goals(), func(g goal) bool { return !g.measured })
		if c.Detect == 0 || len(goals) == 0 {
			continue
		}
		writeVerdicts(w, c.Name+", "+c.Detail, goals)
	}
}

func writeVerdicts(w io.Writer, who string, goals []goal) {
	fmt.Fprintln(w, who)
	for _, g := range goals {
		verdict := "reached"
		if g.got > g.max {
			verdict = "MISSED "
		}
		fmt.Fprintf(w, "  %s  %-58s %8.2f, at most %.2f\n", verdict, g.what, g.got, g.max)
	}
}

func (c column) goals() []goal {
	var goals []goal
	quantiles := func(id, what string, of func(trial) time.Duration, unit time.Duration, median, p95 float64) {
		s := summarise(c.Trials[id], of)
		goals = append(goals,
			goal{what + ", median", float64(s.median) / float64(unit), median, s.runs > 0},
			goal{what + ", 95 of 100", float64(s.p95) / float64(unit), p95, s.runs > 0 && p95 > 0})
	}
	if c.Detect >= usualDetect {
		quantiles("crash", "host crash, in units of detect", outage, c.Detect, 1.10, 1.25)
	} else {
		quantiles("crash", "host crash, in units of detect", outage, c.Detect, 1.3, 0)
	}
	quantiles("transfer", "planned transfer, ms", outage, time.Millisecond, 30, 60)
	quantiles("sigterm", "daemon stopped, ms", outage, time.Millisecond, 30, 60)
	// The check runs each second, with fall 2.
	quantiles("check", "failing check, from its first failure, ms", after, time.Millisecond, 2100, 2100)
	return slices.Concat(goals, c.webGoals(), c.azureGoals(), c.otherGoals())
}

// webGoals returns the goals for a planned transfer to a host on which httpd runs already.
func (c column) webGoals() []goal {
	trials := c.Web["transfer"]
	measured, all := c.Prepared && len(trials) > 0, together(trials)
	return []goal{
		{"web, planned transfer: requests that failed", float64(all.failed()), 0, measured},
		{"web, planned transfer: slowest request, ms", ms(all.Slowest), 100, measured},
	}
}

// azureGoals returns the goals for clients behind Azure's load balancer, where all hosts relay. They
// are for the time that vipd takes: the service runs on all hosts. Each figure is the worst of all
// trials.
func (c column) azureGoals() []goal {
	var goals []goal
	for _, s := range azureScenarios() {
		add := func(what string, most float64, of func(azureTrial) float64) {
			worst := 0.0
			for _, t := range c.Azure[s.id] {
				worst = max(worst, of(t))
			}
			goals = append(goals, goal{s.title + ": " + what, worst, most, c.Ready && len(c.Azure[s.id]) > 0})
		}
		gap := func(t azureTrial) float64 { return ms(t.Gap) }
		if s.standby {
			add("new connections that failed", 0, func(t azureTrial) float64 { return float64(t.Failed) })
			continue
		}
		if !s.orderly {
			add("no new connection served, ms", 1.2*ms(c.Detect), gap)
			continue
		}
		add("no new connection served, ms", 60, gap)
		add("new connections that failed", 0, func(t azureTrial) float64 { return float64(t.Failed) })
		add("losses of each connection that is kept", 1, func(t azureTrial) float64 { return float64(t.Closed+t.Hanging) / persistentClients })
		add("these clients served again after, ms", 100, func(t azureTrial) float64 { return ms(t.Away) })
	}
	return goals
}

func (c column) otherGoals() []goal {
	var overlap time.Duration
	for _, trials := range c.Trials {
		overlap = max(overlap, summarise(trials, outage).overlap)
	}
	goals := []goal{{"two hosts answer, in all trials, ms", ms(overlap), 0, len(c.Trials) > 0}}
	if c.Spree != nil {
		goals = append(goals, goal{"two hosts answer, random faults, ms", ms(c.Spree.Overlap), 0, true})
	}
	if c.Idle != nil {
		goals = append(goals,
			goal{"idle: percent of a core", 100 * c.Idle.CPU, 2.5, true},
			goal{"idle: resident MiB", float64(c.Idle.Memory) / (1 << 20), 40, true},
			goal{"idle: bytes written", float64(c.Idle.Written), 0, true})
	}
	if c.Scraped != nil {
		goals = append(goals, goal{"scraped each second, ten watch: leases lost", float64(c.Scraped.Lost), 0, true})
	}
	return goals
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
