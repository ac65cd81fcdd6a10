package reload

import (
	"math"
	"slices"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/config/rollout"
	"github.com/vipd/vipd/internal/display"
)

// This file says whether `vipd reload --all` moves the VIPs of a group. It has no rules for switchovers or preemption.
// A forecaster writes the conditions that the hosts expect into the group's status, and asks [agent.Suppose], as `vipd
// simulate` does. The forecaster asks several times, for the best and the worst that may come of the hosts' doubts, and
// for the time in which only some hosts have reloaded. A verdict is certain only if the answers agree.

// forecaster has what is known about one group.
type forecaster struct {
	status   cluster.Status
	holder   string
	outlooks map[string]rollout.Outlook // by the name of the host
	vips     map[string][]string        // in the file of each host
	// holdDowns has the end of each host's hold-down. The status lacks those that have no effect before the reload.
	holdDowns map[string]time.Time
}

func newForecaster(g groupState, group, holder string, hosts []rollout.Participant, files []drift.File) forecaster {
	f := forecaster{
		status: g.status, holder: holder, holdDowns: g.holdDowns,
		outlooks: map[string]rollout.Outlook{}, vips: map[string][]string{},
	}
	for _, h := range hosts {
		if o, found := h.Outlook(group); found {
			f.outlooks[h.Name] = o
		}
	}
	for _, file := range files {
		f.vips[file.Host] = file.Groups[group].VIPTexts()
	}
	return f
}

// stage is the condition that a prediction assumes for a host.
type stage int

const (
	unchanged   stage = iota // the host has not reloaded
	earlyAtBest              // the host has reloaded, and its new checks have no results yet
	earlyAtWorst
	atBest
	atWorst
)

// verdict returns the forecast for the group, and its reason.
func (f forecaster) verdict() (rollout.Verdict, string) {
	// No doubt is more in the holder's favour than in the first prediction, and none less than in the second.
	favourable := f.predict(atBest, atWorst, settled)
	adverse := f.predict(atWorst, atBest, settled)
	switch {
	case favourable.verdict == rollout.MayMove:
		return rollout.MayMove, favourable.why
	case favourable.verdict == rollout.Stays && adverse.verdict != rollout.Stays:
		return rollout.MayMove, f.doubt(adverse.successor)
	// Only a holder that stays in both end states needs the states in between to be examined.
	case favourable.verdict == rollout.Stays:
		return f.unlessDisturbed(favourable.why)
	case favourable.verdict != adverse.verdict:
		return rollout.Moves, "it is not known whether another host can take over: " + f.doubt(adverse.successor)
	}
	return favourable.verdict, favourable.why
}

// unlessDisturbed returns the verdict for a holder that would stay if all hosts changed at the same instant. why is
// the reason for staying.
func (f forecaster) unlessDisturbed(why string) (rollout.Verdict, string) {
	if f.outlooks[f.holder].Gains {
		return rollout.MayMove, "it gets a VIP from another group"
	}
	for _, o := range f.outlooks {
		if o.Spreads && f.status.Frozen == nil {
			return rollout.MayMove, "the hosts may spread the groups again"
		}
	}
	for _, holder := range []stage{unchanged, earlyAtWorst} {
		for _, standbys := range []stage{unchanged, earlyAtBest} {
			if p := f.predict(holder, standbys, passing); p.verdict != rollout.Stays {
				return rollout.MayMove, "the hosts do not change at the same instant, and in between " + p.why
			}
		}
	}
	return rollout.Stays, why
}

// doubt says what is not known about the holder, or else about its possible successor, or else about any host.
func (f forecaster) doubt(successor string) string {
	names := []string{f.holder, successor}
	for _, m := range f.status.Members {
		names = append(names, m.Name)
	}
	for _, name := range names {
		if doubt := f.outlooks[name].Doubt; doubt != "" {
			return "on " + name + ", " + doubt
		}
	}
	return successor + " takes over as soon as it can serve"
}

// How long the conditions of a prediction last. A standby preempts only if its preempt_delay is shorter.
const (
	passing = 10 * time.Second // more than a rollout usually takes
	settled = time.Duration(math.MaxInt64)
)

// prediction is the outcome of one assumption.
type prediction struct {
	verdict   rollout.Verdict
	successor string // "" if the VIPs do not move to another host
	why       string
}

// predict asks the predictor what happens if the holder and the standbys are in these stages for some time.
func (f forecaster) predict(holder, standbys stage, lasting time.Duration) prediction {
	s := f.assume(holder, standbys, lasting)
	then, err := agent.Suppose{}.Forecast(s)
	if err != nil || s.Leader.Name != f.holder {
		return prediction{verdict: rollout.MayMove, why: "this host does not know the group's present state"}
	}
	isFit := func(name string) bool {
		return slices.ContainsFunc(then.Members, func(m agent.MemberForecast) bool { return m.Name == name && m.Fit })
	}
	// The status does not have all_unhealthy, so the predictor assumes that the last resort holds.
	isPinned := then.After == f.holder && s.Frozen != nil
	releases := holder != unchanged && f.outlooks[f.holder].Releases && !isFit(then.After) && !isPinned
	switch {
	case then.After == "":
		return prediction{verdict: rollout.Released, why: then.Why}
	case releases && (then.After == f.holder || f.outlooks[then.After].Releases):
		why := "on " + f.holder + ", " + s.Leader.Reason + ", and no other host is healthy"
		return prediction{verdict: rollout.Released, why: why}
	case then.After != f.holder:
		why := then.After + " takes over: " + then.Why + f.delay(s, then.After)
		return prediction{verdict: rollout.Moves, successor: then.After, why: why}
	case isFit(f.holder):
		return prediction{verdict: rollout.Stays}
	}
	return prediction{verdict: rollout.Stays, why: then.Why}
}

// delay returns a clause that says how long the successor's hold-down keeps the VIPs where they are in s, or "". An
// operator must know that, since the VIPs may then move long after the maintenance window.
func (f forecaster) delay(s cluster.Status, successor string) string {
	s.Members = slices.Clone(s.Members)
	for i := range s.Members {
		s.Members[i].HoldDown = f.holdDowns[s.Members[i].Name]
	}
	meanwhile, err := agent.Suppose{}.Forecast(s)
	if err != nil || meanwhile.After != f.holder {
		return ""
	}
	return ", after its hold-down, which ends in " + display.Span(time.Until(f.holdDowns[successor]))
}

// assume returns the group's status with the records that the hosts would report.
func (f forecaster) assume(holder, standbys stage, lasting time.Duration) cluster.Status {
	s := f.status
	// All predictions start from the same status, so each changes a copy.
	s.Members = slices.Clone(s.Members)
	for i := range s.Members {
		m := &s.Members[i]
		o, hasAnswered := f.outlooks[m.Name]
		if !hasAnswered { // a witness in a store, or the casting vote of a pair
			continue
		}
		assumed := standbys
		if m.Name == f.holder {
			assumed = holder
		}
		switch assumed {
		case atBest:
			m.Member = reporting(m.Member, o, o.Best)
		case atWorst:
			m.Member = reporting(m.Member, o, o.Worst)
		case earlyAtBest:
			m.Member = reporting(m.Member, o, o.Early)
		case earlyAtWorst:
			m.Member = reporting(m.Member, o, o.Worst)
			m.Priority = min(m.Priority, o.EarlyLowest)
		case unchanged:
		}
		if assumed == atBest || assumed == earlyAtBest { // both may end at any time, also through the reload
			m.NoService = ""
			m.SlowHook = ""
		}
		m.Preempt = m.Preempt && o.PreemptDelay < lasting
		m.HoldDown = time.Time{} // a hold-down changes no verdict, see [forecaster.delay]
		m.Addresses = f.vips[m.Name]
		m.NoAddress = false // the VIPs of a listing say that too
		if m.ID == s.Leader.ID {
			s.Leader = m.Member
		}
	}
	for i := range s.Members { // only now are the leader's VIPs known
		s.Members[i].Member = s.Members[i].Beside(s.Leader)
	}
	return s
}

// reporting returns the record of a member that has reloaded, and is in the condition c.
func reporting(m cluster.Member, o rollout.Outlook, c rollout.Condition) cluster.Member {
	m.Witness = o.Leaves
	m.Preempt = o.Preempts
	m.Able = !c.Ineligible
	m.Healthy = c.Obstacle == ""
	m.Excluded = false
	m.Reason = c.Obstacle
	m.Priority = c.Priority
	m.Checks = nil
	for _, name := range c.Failing { // the priority has their weights already
		m.Checks = append(m.Checks, cluster.Check{Name: name, Weight: -1})
	}
	return m
}
