package agent

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/switchover"
	"github.com/vipd/vipd/internal/agent/successor"
	"github.com/vipd/vipd/internal/diag"
)

// Suppose is a what-if scenario for a cluster. Fail lists failing checks as
// "CHECK@NODE". Lose and Pause list failed and paused members by name or ID.
type Suppose struct{ Fail, Lose, Pause []string }

// Forecast is the predicted outcome of a scenario.
type Forecast struct {
	Before  string // name of the current holder; empty if there is none
	After   string // name of the next holder; empty if there would be none
	Why     string
	Planned bool // a graceful switchover; otherwise a failover with a downtime of about the detect time
	Members []MemberForecast
}

// MemberForecast is the forecast for one member.
type MemberForecast struct {
	Name     string
	Priority int
	Fit      bool // would be eligible and healthy
	Why      string
}

// Forecast predicts which member would hold if all of f happened at once and
// nothing else changed. Each host decides as its agent would; see [Step].
// Forecast is a pure function that contacts no host. It returns a
// [*cluster.UnknownError] for an unknown member or check, and
// [cluster.ErrNoLeader] if s does not say which members are reachable.
func (f Suppose) Forecast(s cluster.Status) (Forecast, error) {
	return f.ForecastWith(s, predictByStatus)
}

// predictByStatus predicts a failover without the hosts' reports. Only the leader's contact then tells whether a witness
// in a store works.
func predictByStatus(s cluster.Status) (successor.Prediction, []diag.Diagnostic) {
	s.Members = slices.DeleteFunc(slices.Clone(s.Members), func(m cluster.MemberStatus) bool {
		return m.Address == cluster.StoredAddress && m.Contact > s.Detect
	})
	p := successor.Facts{Status: s}.Predict()
	return p, p.Reasons
}

// ForecastWith is [Suppose.Forecast] for vipd's daemon, which also has the hosts' reports. If the holder fails in the
// scenario, failover gets the resulting status, and returns who would be elected and why clients would not be served.
func (f Suppose) ForecastWith(
	s cluster.Status, failover func(cluster.Status) (successor.Prediction, []diag.Diagnostic),
) (Forecast, error) {
	if s.Reachable < 0 {
		return Forecast{}, fmt.Errorf("this host does not know which members are reachable: %w", cluster.ErrNoLeader)
	}
	// The whole scenario is applied before any host reacts, so that the VIPs do not move to a host that the scenario
	// also takes out.
	then, err := f.after(s)
	if err != nil {
		return Forecast{}, err
	}
	holder, _ := s.Holder()
	forecast := Forecast{Before: holder.Name}
	if leaderRuns(then) {
		forecast.After, forecast.Why, forecast.Planned = predictHolder(then)
	} else {
		p, unserved := failover(then)
		forecast.After, forecast.Why = describeFailover(then, p, unserved)
	}
	for _, m := range then.Members {
		if pair.IsVoter(m.ID) {
			continue // the casting vote of a pair is no host
		}
		what, _ := m.Obstacle(s.Detect)
		priority := m.EffectivePriority()
		forecast.Members = append(forecast.Members, MemberForecast{
			Name: m.Name, Priority: priority, Fit: what == "",
			Why: cmp.Or(what, fmt.Sprintf("healthy, priority %d%s", priority, describeRisk(m.Member))),
		})
	}
	return forecast, nil
}

// describeRisk returns a clause that says why m ranks lower than its priority suggests, or "".
func describeRisk(m cluster.Member) string {
	switch {
	case m.NoService != "":
		return ", but " + m.NoService
	case m.SlowHook != "":
		return ", but its " + m.SlowHook + " hook is still running"
	case m.ServiceFailed:
		return ", but its service failed when it last held"
	}
	return ""
}

// Successor predicts which member would take over in a switchover to target, or
// to the best candidate if target is empty. Like [Suppose.Forecast], it is a
// pure function, and it returns the same errors. Any other error says why the
// switchover would be refused.
func Successor(s cluster.Status, target string) (string, error) {
	f, err := Suppose{Pause: []string{s.Leader.ID}}.Forecast(s)
	switch {
	case err != nil:
		return "", err
	case s.Frozen != nil:
		return "", errFrozen
	case target == "" && f.Planned:
		return f.After, s.CheckVoluntary(f.After)
	case target == "":
		return "", switchover.ErrNoSuccessor
	}
	m, err := findMember(s, target)
	if err != nil {
		return "", err
	}
	if what, advice := m.Obstacle(s.Detect); what != "" {
		return "", switchover.NoSuccessor(m.Name, what, advice)
	}
	return m.Name, s.CheckVoluntary(m.Name)
}

// after returns s with the scenario applied: every host has reported its new
// state, but none has reacted yet.
func (f Suppose) after(s cluster.Status) (cluster.Status, error) {
	s.Members = slices.Clone(s.Members)
	for i := range s.Members {
		if m := &s.Members[i]; m.Contact < 0 {
			markUnreachable(m, s)
		}
	}
	for _, name := range f.Lose {
		m, err := findMember(s, name)
		if err != nil {
			return s, err
		}
		markUnreachable(m, s)
		m.Voter = m.Voter && m.Address != cluster.StoredAddress // a store may be silent and still vote
	}
	for _, name := range f.Pause {
		m, err := findMember(s, name)
		if err != nil {
			return s, err
		}
		m.Paused = true
		refreshCondition(m, s)
	}
	for _, at := range f.Fail {
		check, name, ok := strings.Cut(at, "@")
		if !ok {
			return s, cluster.Unknown(fmt.Sprintf("%q does not say on which host", at), "write CHECK@NODE, for example appsvc@vm1")
		}
		m, err := findMember(s, name)
		if err == nil {
			err = failCheck(m, check, m.ID == s.Leader.ID)
		}
		if err != nil {
			return s, err
		}
		refreshCondition(m, s)
	}
	return s, nil
}

// findMember finds a member by name or ID.
func findMember(s cluster.Status, name string) (*cluster.MemberStatus, error) {
	i := slices.IndexFunc(s.Members, func(m cluster.MemberStatus) bool { return m.Name == name || m.ID == name })
	if i < 0 {
		return nil, cluster.UnknownMember(name)
	}
	return &s.Members[i], nil
}

func markUnreachable(m *cluster.MemberStatus, s cluster.Status) { m.Contact = 2 * s.Detect }

// failCheck marks a member's check as failed.
func failCheck(m *cluster.MemberStatus, name string, holds bool) error {
	i := slices.IndexFunc(m.Checks, func(c cluster.Check) bool { return c.Name == name })
	if i < 0 {
		var names []string
		for _, c := range m.Checks {
			names = append(names, c.Name)
		}
		return cluster.Unknown(fmt.Sprintf("%s has no check %q", m.Name, name), "it has "+cmp.Or(strings.Join(names, ", "), "none"))
	}
	if m.Checks[i].Holder && !holds {
		return nil // holder checks run only on the holder
	}
	m.Base = m.BasePriority()
	m.Checks = slices.Clone(m.Checks)
	m.Checks[i].Healthy = false
	m.Checks[i].Reason = cmp.Or(m.Checks[i].Reason, "assumed")
	if m.Checks[i].Weight == 0 && m.Healthy {
		m.Healthy = false
		m.Reason = name + " fails"
	}
	return nil
}

// refreshCondition recomputes the condition that a member's agent would report.
func refreshCondition(m *cluster.MemberStatus, s cluster.Status) {
	reason := m.Reason
	m.Member = stateOf(*m, s).condition().Of(m.Member)
	m.Reason = cmp.Or(reason, m.Reason)
}

// stateOf reconstructs a member's agent state from the cluster status.
func stateOf(m cluster.MemberStatus, s cluster.Status) State {
	leads := m.ID == s.Leader.ID
	preferred := ""
	if m.Preempts(s.Leader, !m.HoldDown.IsZero()) {
		preferred = cluster.Ranks(m.Member, s.Leader)
	}
	_, held := s.Holder()
	return State{
		Policy: Policy{Priority: m.BasePriority(), Preempt: m.Preempt, Witness: m.Witness},
		Orders: Orders{Paused: m.Paused},
		Lease:  Lease{Leading: leads, Held: leads && held, Frozen: s.Frozen != nil, Preferred: preferred},
		Gate:   Gate{Armed: m.Able || m.Paused, Err: m.Reason},
		Health: Health{Known: true, Healthy: m.Healthy || m.Paused, Reason: m.Reason, Checks: m.Checks},
		Risks:  Risks{ServiceFailed: m.ServiceFailed, SlowHook: Role(m.SlowHook)},
	}
}

// votersLeft returns the reachable voters, the best successor first.
func votersLeft(s cluster.Status) []cluster.MemberStatus {
	return slices.DeleteFunc(s.Ranked(), func(m cluster.MemberStatus) bool { return !m.Voter || m.Contact > s.Detect })
}

// leaderRuns reports whether the leader is among the reachable voters.
func leaderRuns(s cluster.Status) bool {
	return slices.ContainsFunc(votersLeft(s), func(m cluster.MemberStatus) bool { return m.ID == s.Leader.ID })
}

// describeLostQuorum says that too few voters are reachable.
func describeLostQuorum(s cluster.Status) string {
	voters := 0
	for _, m := range s.Members {
		if m.Voter || m.Address == cluster.StoredAddress {
			voters++
		}
	}
	return fmt.Sprintf("%d of %d voters would be left, and %d are needed", len(votersLeft(s)), voters, s.Needed)
}

// predictHolder predicts the next holder if the leader does not fail.
func predictHolder(s cluster.Status) (name, why string, planned bool) {
	left := votersLeft(s)
	// The quorum comes first, since without one even a healthy leader loses its lease and cannot hand over.
	if len(left) < s.Needed {
		return "", describeLostQuorum(s), false
	}
	i := slices.IndexFunc(left, func(m cluster.MemberStatus) bool { return m.ID == s.Leader.ID })
	// The scenario has changed only the list of members. The leader's record is taken from there before stateOf ranks
	// the others against it, since a failing weighted check may have lowered the leader's priority.
	s.Leader = left[i].Member
	leader := stateOf(left[i], s)
	others := slices.Delete(slices.Clone(left), i, i+1)
	if leader.fitness() != lease.Ready {
		what, _ := left[i].Obstacle(s.Detect)
		return predictSwitchover(leader, s.Leader, what, others)
	}
	for _, m := range others {
		if other := stateOf(m, s); other.wouldPreempt() {
			return m.Name, "it preempts: " + other.Lease.Preferred, true
		}
	}
	return s.Leader.Name, "it is healthy", false
}

// describeFailover names the next holder after the leader's failure. unserved says why clients would not be served.
func describeFailover(s cluster.Status, p successor.Prediction, unserved []diag.Diagnostic) (name, why string) {
	condition := successor.Condition(s)
	if condition != "" {
		condition = "only " + condition
	}
	switch {
	case p.Winner.Healthy:
		why = cmp.Or(condition, fmt.Sprintf("it is the best of the remaining hosts (priority %d)", p.Winner.EffectivePriority()))
		if len(unserved) > 0 {
			why += "; but clients may not be served: " + diag.WithoutHints(unserved[0].Text)
		}
		return p.Winner.Name, why
	case p.LastResort.ID != "":
		why = "no host is healthy; it holds as the last resort, unless `all_unhealthy: release` is set"
		return p.LastResort.Name, strings.TrimPrefix(condition+"; "+why, "; ")
	case condition != "":
		return "", "neither host of the pair could hold"
	case diag.Has(unserved, diag.CodeFailoverNoQuorum):
		return "", describeLostQuorum(s)
	case slices.ContainsFunc(votersLeft(s), func(m cluster.MemberStatus) bool { return m.Able }) && len(unserved) > 0:
		return "", diag.WithoutHints(unserved[0].Text)
	}
	return "", "none of the remaining hosts is eligible"
}

// predictSwitchover predicts the outcome when the leader m is unhealthy for the reason
// what. others is sorted best first.
func predictSwitchover(leader State, m cluster.Member, what string, others []cluster.MemberStatus) (
	name, why string, planned bool,
) {
	var best cluster.Member
	if len(others) > 0 {
		best = others[0].Member
	}
	switch {
	case !leader.isUnfit():
		return m.Name, fmt.Sprintf("it is %s, but the cluster is frozen", what), false
	case switchover.Suffices(best, leader.minSuccessorFitness()):
		return best.Name, fmt.Sprintf("%s is %s; it is the best of the others (priority %d)", m.Name, what, best.EffectivePriority()), true
	case !m.Able:
		return "", fmt.Sprintf("%s is %s, and no other host can hold", m.Name, what), false
	case m.Paused:
		return m.Name, fmt.Sprintf("it is %s, but no other host is healthy", what), false
	}
	return m.Name, fmt.Sprintf("it is %s, but no other host is healthy; it keeps the VIPs, unless `all_unhealthy: release` is set", what), false
}
