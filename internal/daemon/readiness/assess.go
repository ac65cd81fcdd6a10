package readiness

import (
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/agent/successor"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

// State says whether clients would be served again if the holder failed now.
type State string

// The states.
const (
	Ready    State = "ready"
	NotReady State = "not_ready"
	Unknown  State = "unknown"
)

// Verdict is the readiness of one group.
type Verdict struct {
	State     State
	Successor string            // the name of the member that would take over; empty if none would
	Reasons   []diag.Diagnostic // why State is not Ready
	// Warnings has the problems of all members that only the reports show, whether or not they affect State.
	Warnings []diag.Diagnostic
	// UntestedPort is the service's port if the hosts' firewalls keep them from testing it; else 0.
	UntestedPort uint16
	NoPort       bool // the holder knows no port of the service
}

// view is one group as this host sees it.
type view struct {
	cluster.Status
	Knowledge
	group   string
	facts   successor.Facts
	running []cluster.MemberStatus // with the leader, best successor first
}

// Assess judges a group by its status and the hosts' reports. It is a pure function.
func Assess(s cluster.Status, group string, k Knowledge) Verdict {
	holder, led := leader(s)
	v := newView(s, group, k)
	if !led || !holder.Able || (s.Holding != nil && !s.Holding.Held) {
		warnings := slices.Concat(v.slowDisks(), v.stalledLog(), v.copies(), v.foreseenWarnings())
		return Verdict{State: Unknown, Reasons: []diag.Diagnostic{diag.FailoverUnverified("", "no holder is known")}, Warnings: warnings}
	}
	verdict := v.judge(v.facts.Predict())
	if self, outdated := v.outdated(); outdated && !slices.ContainsFunc(verdict.Reasons, func(d diag.Diagnostic) bool { return d.Subject == self }) {
		verdict = Verdict{State: Unknown, Reasons: []diag.Diagnostic{diag.FailoverUnverified(self, self+" cannot store the state of the other members")}}
	}
	verdict.Reasons = diag.Sorted(verdict.Reasons)
	verdict.Warnings = append(v.warnings(), v.foreseenWarnings()...)
	verdict.UntestedPort = v.untestedPort()
	verdict.NoPort = v.lacksPort()
	return verdict
}

// Foresee is [Assess] for a status to which a scenario has been applied, in which the leader has failed. It returns the
// election's outcome, and why clients would not be served after it; nil if no reason is known.
func Foresee(s cluster.Status, group string, k Knowledge) (successor.Prediction, []diag.Diagnostic) {
	v := newView(s, group, k)
	p := v.facts.Predict()
	if verdict := v.judge(p); verdict.State == NotReady {
		return p, diag.Sorted(verdict.Reasons)
	}
	return p, nil
}

// NoService returns why clients would not be served if this host held the group; empty if no reason is known.
func NoService(s cluster.Status, group string, k Knowledge) string {
	self := cluster.MemberStatus{ID: s.ID}
	if i := slices.IndexFunc(s.Members, func(m cluster.MemberStatus) bool { return m.ID == s.ID }); i >= 0 {
		self = s.Members[i]
	}
	v := newView(s, group, k)
	found := slices.Concat(v.failures(self), v.foreseenFailures(self))
	// The answer keeps this host from preempting. With weighted checks that is the failover, which a mere forecast
	// must not prevent.
	if v.isOnlyRelief(self) {
		found = v.provenFailures(self)
	}
	if len(found) > 0 {
		return found[0].Text
	}
	return ""
}

// isOnlyRelief reports whether a weighted check fails on the holder, and no standby but m would take over for that.
func (v view) isOnlyRelief(m cluster.MemberStatus) bool {
	return m.Relieves(v.Leader) && !slices.ContainsFunc(v.running, func(other cluster.MemberStatus) bool {
		return other.ID != m.ID && other.Preempt && other.Preempts(v.Leader, true)
	})
}

func newView(s cluster.Status, group string, k Knowledge) view {
	facts := successor.Facts{Status: s, Group: group, Reports: k.Reports, Down: k.Down}
	return view{Status: s, Knowledge: k, group: group, facts: facts, running: facts.Running()}
}

func (v view) part(m cluster.Member) hostreport.Part { return v.Reports[m.ID].Groups[v.group] }

// outdated reports whether this host's disk keeps it from following the log, which has the members' health. It
// also returns this host's name.
func (v view) outdated() (self string, outdated bool) {
	for _, m := range v.Members {
		if m.ID == v.ID {
			return m.Name, v.part(m.Member).DiskTrouble
		}
	}
	return "", false
}

// judge says whether the standby that would win the election would serve.
func (v view) judge(p successor.Prediction) Verdict {
	m := p.Winner
	if m.ID == "" {
		return Verdict{State: NotReady, Reasons: p.Reasons}
	}
	unfenced, unsure := v.fencing(m)
	failing := v.failingChecks(m)
	if v.isRelieved(m) { // the clients would depend on m only until another standby takes over from it
		unsure = slices.Concat(unsure, failing)
		failing = nil
	}
	if found := slices.Concat(v.failures(m), v.foreseenFailures(m), failing, unfenced); len(found) > 0 {
		return Verdict{State: NotReady, Successor: m.Name, Reasons: found}
	}
	if doubts := slices.Concat(v.doubts(m), v.foreseenDoubts(m), unsure, p.Doubts); len(doubts) > 0 {
		return Verdict{State: Unknown, Successor: m.Name, Reasons: doubts}
	}
	return Verdict{State: Ready, Successor: m.Name}
}

// failures returns why clients would not be served by m although it holds.
func (v view) failures(m cluster.MemberStatus) []diag.Diagnostic {
	return append(v.provenFailures(m), v.blockedPorts(m)...)
}

// provenFailures leaves out a blocked port, which a firewall may still open for clients.
func (v view) provenFailures(m cluster.MemberStatus) []diag.Diagnostic {
	if m.Witness {
		return nil
	}
	return slices.Concat(v.facts.Problems(m, hostreport.NoService), v.offSegment(m))
}

// doubts returns why vipd cannot tell whether m would serve.
func (v view) doubts(m cluster.MemberStatus) []diag.Diagnostic {
	_, reported := v.Reports[m.ID].Groups[v.group]
	var why string
	switch {
	case !reported:
		why = "has not reported yet"
	case m.ObstacleKind(v.Detect) == cluster.ObstacleExclusive:
		why = "takes over only once its exclusive check passes"
	case len(v.unmetChecks(m)) > 0:
		why = "has not passed its check " + cluster.Brief(v.unmetChecks(m)[0].Name) + " yet"
	case m.SlowHook != "":
		why = "still runs its " + m.SlowHook + " hook"
	case m.ServiceFailed:
		why = "failed to run the service when it last held"
	case m.Reach.Failure != "" && m.Reach.Term == v.Term:
		why = "cannot reach the VIP, and the fault may be its own"
	case v.part(m.Member).Probed == hostreport.No && v.part(v.Leader).Probed == hostreport.Yes:
		why = "gets no probes from a load balancer, unlike the holder"
	default:
		return append(v.facts.Problems(m, hostreport.Doubt), v.configDoubts(m)...)
	}
	return []diag.Diagnostic{diag.FailoverUnverified(m.Name, m.Name+" "+why)}
}

func (v view) warnings() (all []diag.Diagnostic) {
	for _, m := range v.Members { // in an order that does not change
		if v.runs(m.ID) {
			all = slices.Concat(all, v.facts.BlockedLinks(m), v.facts.Problems(m, hostreport.NoVote, hostreport.NoHold))
			all = slices.Concat(all, v.failures(m), v.failingChecks(m))
		}
	}
	return slices.Concat(all, v.slowDisks(), v.stalledLog(), v.itemWarnings(), v.copies(), v.severalPrimaries(), v.unfenceable())
}

func (v view) runs(id string) bool {
	return slices.ContainsFunc(v.running, func(m cluster.MemberStatus) bool { return m.ID == id })
}
