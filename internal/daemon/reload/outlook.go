package reload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/config/rollout"
)

// A dry run says what this host would report to each group's leader after the reload: its health and its priority. The
// outlook does not say who would hold; see forecast.go. The host tries the new and the changed checks once. The host
// runs no script, since a dry run must have no effects. What the host cannot try is a doubt, for which it reports two
// conditions: the best and the worst that may result.

// outlooks returns the outlook of each running group, and a warning for each new check that fails.
func (h *Reloader) outlooks(ctx context.Context, file *config.Config) (all []rollout.Outlook, warnings []string) {
	results := make(map[string][]expectedResult)
	groups := h.Groups()
	// The checks of all groups in the file are tried first. A group that does not run yet gets no outlook, but its
	// failing checks get their warnings.
	for _, next := range file.All() {
		var running *Target
		if i := slices.IndexFunc(groups, func(g *Target) bool { return g.Name == next.Group }); i >= 0 {
			running = groups[i]
		}
		results[next.Group] = h.expectResults(ctx, running, next)
		for _, r := range results[next.Group] {
			if r.failure != nil {
				const format = "check %s fails on this host now, so applying it may move the VIP: %v"
				warnings = append(warnings, fmt.Sprintf(format, r.Name, r.failure))
			}
		}
	}
	var moving []string
	for _, g := range groups {
		moving = append(moving, config.LeavingVIPs(g.Current.Load(), file)...)
	}
	for _, g := range groups {
		next := file.In(g.Name)
		o := g.outlook(next, results[g.Name], h.doubtAbout(ctx, g, next))
		o.Spreads = next.Spread && redistributes(h.File(), file)
		o.Gains = len(config.Except(moving, config.VIPAddresses(next))) < len(moving)
		all = append(all, o)
	}
	return all, warnings
}

// expectedResult is what a check of the new file is expected to say on this host.
type expectedResult struct {
	health.Check
	isNew   bool // or changed, so the host assumes a result until its first run
	fails   bool
	failure error  // of the trial; nil if the check has not changed, was not tried, has passed or is a holder check
	doubt   string // why the result is not certain; "" if it is
}

// expectResults takes the results of the checks that stay as they are, and tries the others. g is nil if the group
// does not run yet.
func (h *Reloader) expectResults(ctx context.Context, g *Target, next *config.Config) []expectedResult {
	results := make([]expectedResult, len(next.Checks))
	var trying sync.WaitGroup
	for i, check := range next.Checks {
		results[i].Check = check
		if present, found := g.resultOf(check); found {
			results[i].fails = !present.Healthy
		} else if !check.Holder || (g != nil && g.VIPs.Serves()) {
			trying.Go(func() { results[i] = h.try(ctx, check) })
		}
	}
	trying.Wait()
	return results
}

// resultOf returns the present result of a check, if the group runs one of that name that tests the same.
func (g *Target) resultOf(check health.Check) (health.Result, bool) {
	if g == nil {
		return health.Result{}, false
	}
	isSame := func(now health.Check) bool {
		return now.Name == check.Name && config.CheckText(now) == config.CheckText(check)
	}
	results := g.Monitor.Verdict().Checks
	i := slices.IndexFunc(results, func(r health.Result) bool { return r.Name == check.Name })
	if i < 0 || !slices.ContainsFunc(g.Current.Load().Checks, isSame) {
		return health.Result{}, false
	}
	return results[i], true
}

func (h *Reloader) try(ctx context.Context, check health.Check) expectedResult {
	r := expectedResult{Check: check, isNew: true}
	if _, isScript := check.Probe.(health.Script); isScript {
		r.doubt = "check " + check.Name + " is a script, which was not tried"
		return r
	}
	err := h.TryProbe(ctx, check.Probe)
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		r.doubt = "check " + check.Name + " was not tried"
	case err != nil && check.Holder: // [Reloader.refuseFailingHolderChecks] decides whether that matters
		r.doubt = "check " + check.Name + " fails now"
	case err != nil:
		r.failure = err
		r.fails = true
	}
	return r
}

// outlook returns what this host expects in the group once next is applied. doubt concerns the changed keys other than
// checks. Such a change may turn the result of any check.
func (g *Target) outlook(next *config.Config, results []expectedResult, doubt string) rollout.Outlook {
	s := g.Node.Outline()
	var self cluster.Member
	if i := slices.IndexFunc(s.Members, func(m cluster.MemberStatus) bool { return m.ID == s.ID }); i >= 0 {
		self = s.Members[i].Member
	}
	if g.hasOtherTrouble() {
		doubt = cmp.Or(doubt, "vipd is unhealthy now, which may end")
	}
	isCertain := func(r expectedResult) bool { return doubt == "" && r.doubt == "" }
	isSettled := func(r expectedResult) bool { return isCertain(r) && !r.isNew }
	likely := conditionWith(next, results, func(r expectedResult) bool { return r.fails })
	o := rollout.Outlook{
		Group: g.Name, Holds: g.VIPs.Serves(), Frozen: s.Frozen != nil, Doubt: doubt,
		Obstacle: likely.Obstacle, Releases: next.ReleaseUnwell || likely.Ineligible,
		Priority: likely.Priority, PriorityBefore: self.EffectivePriority(),
		Preempts: next.Preempt, PreemptDelay: next.PreemptDelay,
		Best:  conditionWith(next, results, func(r expectedResult) bool { return r.fails && isCertain(r) }),
		Worst: conditionWith(next, results, func(r expectedResult) bool { return r.fails || !isCertain(r) }),
		Early: conditionWith(next, results, func(r expectedResult) bool { return r.fails && isSettled(r) }),
	}
	mayFailEarly := func(r expectedResult) bool { return r.fails || !isSettled(r) }
	o.EarlyLowest = conditionWith(next, results, mayFailEarly).Priority
	for _, r := range results {
		o.Doubt = cmp.Or(o.Doubt, r.doubt)
	}
	o.Worst.Obstacle = cmp.Or(o.Worst.Obstacle, doubt)
	if g.hasOtherTrouble() {
		o.Obstacle = cmp.Or(o.Obstacle, "vipd is unhealthy")
	}
	// The remaining obstacles hold whatever the checks say, so they come last and replace the others.
	switch {
	case !next.HasVIP():
		o.Leaves = true
		o.Releases = true
		return withObstacle(o, "the file no longer has this group", true)
	case self.Paused:
		o.Releases = o.Releases && likely.Obstacle != "" // a pause alone releases nothing
		return withObstacle(o, "vipd is paused", !o.Holds)
	case g.Current.Load().HasVIP() && !self.Able && g.Monitor.Verdict().Excluded == "":
		return withObstacle(o, "vipd is ineligible", true)
	}
	return o
}

// hasOtherTrouble reports whether something other than a check of the file makes this host unhealthy now.
func (g *Target) hasOtherTrouble() bool {
	inFile := g.Current.Load().Checks
	ownCheckFails := slices.ContainsFunc(g.Monitor.Verdict().Checks, func(r health.Result) bool {
		return !r.Healthy && !slices.ContainsFunc(inFile, func(c health.Check) bool { return c.Name == r.Name })
	})
	s := g.VIPs.Agent.State()
	return ownCheckFails || cmp.Or(s.Addresses.Obstacle, s.Hook.Obstacle, s.Backoff.Failure) != ""
}

// withObstacle returns o with an obstacle that is certain.
func withObstacle(o rollout.Outlook, obstacle string, ineligible bool) rollout.Outlook {
	o.Obstacle = obstacle
	for _, c := range []*rollout.Condition{&o.Best, &o.Worst, &o.Early} {
		c.Obstacle = obstacle
		c.Ineligible = c.Ineligible || ineligible
	}
	return o
}

// maxFailing limits [rollout.Condition.Failing], so that the outlooks of all groups fit into one peer call.
const maxFailing = 3

// conditionWith returns the host's condition under next, if exactly those checks fail for which fails is true.
func conditionWith(
	next *config.Config, results []expectedResult, fails func(expectedResult) bool,
) (c rollout.Condition) {
	var checks []cluster.Check
	for _, r := range results {
		checks = append(checks, cluster.Check{Name: r.Name, Healthy: !fails(r), Weight: r.Weight})
		switch {
		case !fails(r):
		case r.Weight == 0:
			c.Obstacle = cmp.Or(c.Obstacle, "check "+r.Name+" fails")
			c.Ineligible = c.Ineligible || r.Exclusive
		case len(c.Failing) < maxFailing:
			c.Failing = append(c.Failing, r.Name)
		}
	}
	c.Priority = cluster.Priority(next.Node.Priority, checks)
	return c
}
