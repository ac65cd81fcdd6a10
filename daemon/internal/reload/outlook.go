package reload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/daemon/internal/conf"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/rollout"
)

// A dry run says whether this host could still hold after the reload, and with which priority. For that it tries the
// new and the changed checks once. It runs no script, since a dry run must have no effects.

// outlooks returns the outlook of each running group, and a warning for each new check that fails.
func (h *Host) outlooks(ctx context.Context, file *config.Config) (all []rollout.Outlook, warnings []string) {
	results := make(map[string][]expectedResult)
	groups := h.Groups()
	for _, next := range file.All() {
		var running *Group
		if i := slices.IndexFunc(groups, func(g *Group) bool { return g.Name == next.Group }); i >= 0 {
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
	for _, g := range groups {
		o := g.outlook(file.In(g.Name), results[g.Name])
		for _, other := range groups {
			moving := conf.Leaving(other.Current.Load(), file)
			o.Gains = o.Gains || len(conf.Except(moving, conf.Addresses(file.In(g.Name)))) < len(moving)
		}
		all = append(all, o)
	}
	return all, warnings
}

// expectedResult is what a check of the new file is expected to say on this host.
type expectedResult struct {
	health.Check
	fails   bool
	failure error  // of the trial; nil if the check has not changed, was not tried or has passed
	doubt   string // why the result is not certain; "" if it is
}

// expectResults takes the results of the checks that stay as they are, and tries the others. g is nil if the group
// does not run yet.
func (h *Host) expectResults(ctx context.Context, g *Group, next *config.Config) []expectedResult {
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
func (g *Group) resultOf(check health.Check) (health.Result, bool) {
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

func (h *Host) try(ctx context.Context, check health.Check) expectedResult {
	r := expectedResult{Check: check}
	if _, isScript := check.Probe.(health.Script); isScript {
		r.doubt = "check " + check.Name + " is a script, which was not tried"
		return r
	}
	err := h.TryProbe(ctx, check.Probe)
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		r.doubt = "check " + check.Name + " was not tried"
	case err != nil && check.Holder: // the same reload may start what it tests
		r.failure = err
		r.doubt = "check " + check.Name + " fails now"
	case err != nil:
		r.failure = err
		r.fails = true
	}
	return r
}

// outlook returns what this host expects in the group once next is applied.
func (g *Group) outlook(next *config.Config, results []expectedResult) rollout.Outlook {
	now := g.Current.Load()
	s := g.Node.Outline()
	var self cluster.Member
	if i := slices.IndexFunc(s.Members, func(m cluster.MemberStatus) bool { return m.ID == s.ID }); i >= 0 {
		self = s.Members[i].Member
	}
	o := rollout.Outlook{
		Group: g.Name, Holds: g.VIPs.Serves(), Frozen: s.Frozen != nil, Releases: next.ReleaseUnwell,
		Priority: expectedPriority(next, results), PriorityBefore: self.EffectivePriority(),
		Preempts: next.Preempt, PreemptDelay: next.PreemptDelay,
	}
	for _, r := range results {
		o.Doubt = cmp.Or(o.Doubt, r.doubt)
		if r.fails && r.Weight == 0 {
			o.Obstacle = cmp.Or(o.Obstacle, "check "+r.Name+" fails")
			o.Releases = o.Releases || r.Exclusive
		}
	}
	verdict := g.Monitor.Verdict()
	checksPass := verdict.Healthy && verdict.Excluded == ""
	switch {
	case !next.HasVIP():
		o.Obstacle = "the file no longer has this group"
		o.Leaves = true
		o.Releases = true
	case self.Paused:
		o.Obstacle = "vipd is paused"
		o.Releases = false
	case now.HasVIP() && !self.Healthy && checksPass: // no change of the checks would help
		o.Obstacle = cmp.Or(o.Obstacle, "vipd is unhealthy")
	}
	switch {
	case o.Holds && !slices.EqualFunc(now.Services, next.Services, config.Service.Same):
		o.Doubt = cmp.Or(o.Doubt, "the services change, and one of them may fail")
	case next.Spread && !now.Spread:
		o.Doubt = cmp.Or(o.Doubt, "spread is switched on")
	}
	return o
}

// expectedPriority adds the weights: a negative one while its check fails, a positive one while it passes.
func expectedPriority(next *config.Config, results []expectedResult) int {
	const (
		lowest  = 1
		highest = 254
	)
	priority := cluster.Member{Priority: next.Node.Priority}.EffectivePriority()
	for _, r := range results {
		if r.fails == (r.Weight < 0) {
			priority += r.Weight
		}
	}
	return min(max(priority, lowest), highest)
}
