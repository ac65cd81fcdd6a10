package readycheck

import (
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/pair"
	"github.com/vipd/vipd/internal/readiness"
	"github.com/vipd/vipd/internal/report/obstacle"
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
}

// view is one group as this host sees it.
type view struct {
	cluster.Status
	Knowledge
	group   string
	running []cluster.MemberStatus // with the leader, best successor first
}

// Assess judges a group by its status and the hosts' reports. It is a pure function.
func Assess(s cluster.Status, group string, k Knowledge) Verdict {
	holder, led := leader(s)
	v := newView(s, group, k)
	if !led || !holder.Able || (s.Holding != nil && !s.Holding.Held) {
		return Verdict{State: Unknown, Reasons: []diag.Diagnostic{diag.FailoverUnverified("", "no holder is known")}, Warnings: v.copies()}
	}
	verdict := v.judge()
	if self, outdated := v.outdated(); outdated && !slices.ContainsFunc(verdict.Reasons, func(d diag.Diagnostic) bool { return d.Subject == self }) {
		verdict = Verdict{State: Unknown, Reasons: []diag.Diagnostic{diag.FailoverUnverified(self, self+" cannot store the state of the other members")}}
	}
	verdict.Reasons = diag.Sorted(verdict.Reasons)
	verdict.Warnings = v.warnings()
	return verdict
}

// NoService returns why clients would not be served if this host held the group; empty if no reason is known.
func NoService(s cluster.Status, group string, k Knowledge) string {
	self := cluster.MemberStatus{Member: cluster.Member{ID: s.ID}}
	if i := slices.IndexFunc(s.Members, func(m cluster.MemberStatus) bool { return m.ID == s.ID }); i >= 0 {
		self = s.Members[i]
	}
	if found := newView(s, group, k).failures(self); len(found) > 0 {
		return found[0].Text
	}
	return ""
}

func newView(s cluster.Status, group string, k Knowledge) view {
	v := view{Status: s, Knowledge: k, group: group}
	for _, m := range s.Ranked() {
		// Only the leader has contact with all hosts, and it does not call a store that it does not need.
		reachable := m.Contact <= s.Detect && (m.Contact >= 0 || !slices.Contains(k.Down, m.ID))
		if stored(m) || m.ID == s.Leader.ID || (!m.Stopped && reachable) {
			v.running = append(v.running, m)
		}
	}
	return v
}

func stored(m cluster.MemberStatus) bool { return m.Address == cluster.StoredAddress }

func (v view) part(m cluster.Member) readiness.Part { return v.Reports[m.ID].Groups[v.group] }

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

// judge finds the standby that would win the election, and says whether it would serve.
func (v view) judge() Verdict {
	voters := slices.DeleteFunc(slices.Clone(v.running), func(m cluster.MemberStatus) bool { return !m.Voter || m.ID == v.Leader.ID })
	if len(voters) < v.Needed && v.PairMode() == "" { // a pair lacks a standby, not a quorum
		return Verdict{State: NotReady, Reasons: []diag.Diagnostic{diag.FailoverNoQuorum(v.Leader.Name, len(voters), v.Needed)}}
	}
	var passedOver []diag.Diagnostic
	for _, m := range voters {
		if m.Witness {
			continue
		}
		if kind := m.ObstacleKind(v.Detect); kind != obstacle.None && kind != obstacle.Exclusive {
			why, hint := m.Obstacle(v.Detect)
			passedOver = append(passedOver, diag.FailoverNoStandby(m.Name, why, hint))
			continue
		}
		if found := v.problems(m, readiness.NoVote, readiness.NoHold); len(found) > 0 {
			passedOver = append(passedOver, found...)
			continue
		}
		sure, doubts, lost := v.votesFor(m, voters)
		switch {
		case sure+len(doubts) < v.Needed:
			passedOver = append(passedOver, lost...)
			continue
		case sure >= v.Needed:
			doubts = nil
		}
		unfenced, unsure := v.fencing(m)
		if found := append(v.failures(m), unfenced...); len(found) > 0 {
			return Verdict{State: NotReady, Successor: m.Name, Reasons: found}
		}
		doubts = slices.Concat(v.doubts(m), unsure, doubts)
		if len(doubts) > 0 {
			return Verdict{State: Unknown, Successor: m.Name, Reasons: doubts}
		}
		return Verdict{State: Ready, Successor: m.Name}
	}
	if len(passedOver) == 0 && v.PairMode() != "" && len(voters) < v.Needed {
		passedOver = append(passedOver, diag.FailoverNoStandby("", "the other host of the pair is not in contact", "bring it back"))
	} else if len(passedOver) == 0 {
		passedOver = append(passedOver, diag.FailoverNoStandby("", "no running member but "+v.Leader.Name+" has this group's VIPs", "start or add a standby"))
	}
	return Verdict{State: NotReady, Reasons: passedOver}
}

// Condition says on what the takeover from a silent holder depends; "" if the cluster is no pair.
func Condition(s cluster.Status) string {
	switch s.PairMode() {
	case pair.Confirm:
		return "once you run `vipd confirm-stopped " + s.Leader.Name + "` there"
	case pair.Fence:
		return "once it has switched " + s.Leader.Name + " off"
	case pair.Available:
		return "once the holder no longer answers for the VIP"
	}
	return ""
}

// votesFor counts the votes that a candidate would get, with its own. It explains each doubtful and each lost one.
func (v view) votesFor(candidate cluster.MemberStatus, voters []cluster.MemberStatus) (sure int, doubts, lost []diag.Diagnostic) {
	for _, m := range voters {
		link, tested := v.Reports[candidate.ID].Links[m.ID]
		if store := v.part(candidate.Member).Store; stored(m) && store != nil {
			link = *store
			tested = true
		}
		switch broken := v.problems(m, readiness.NoVote); {
		case m.ID == candidate.ID, pair.IsVoter(m.ID):
			sure++
		case len(broken) > 0:
			lost = append(lost, broken...)
		case link.Failure != "" && stored(m):
			lost = append(lost, diag.FailoverNoStandby(candidate.Name, "cannot use the witness: "+link.Failure, "see `vipd witness status`"))
		case link.Failure != "":
			lost = append(lost, v.blockedLinks(candidate)...)
		case v.part(m.Member).DiskTrouble:
			doubts = append(doubts, diag.FailoverUnverified(m.Name, "the disk of "+m.Name+" may not take its vote"))
		case !tested:
			doubts = append(doubts, diag.FailoverUnverified(candidate.Name, candidate.Name+" has not tested its connection to "+m.Name+" yet"))
		default:
			sure++
		}
	}
	return sure, doubts, lost
}

// problems returns what the probes of a member have found with one of the effects.
func (v view) problems(m cluster.MemberStatus, effects ...readiness.Effect) (found []diag.Diagnostic) {
	for _, p := range v.Reports[m.ID].Problems {
		if !p.Effect.Certain() {
			p.Effect = readiness.Doubt
		}
		if slices.Contains(effects, p.Effect) && (len(p.Groups) == 0 || slices.Contains(p.Groups, v.group)) {
			p.Severity = diag.Warning
			p.Text = cluster.Brief(p.Text)
			p.Hint = cluster.Brief(p.Hint)
			found = append(found, p.Diagnostic)
		}
	}
	return found
}

// failures returns why clients would not be served by m although it holds.
func (v view) failures(m cluster.MemberStatus) []diag.Diagnostic {
	if m.Witness {
		return nil
	}
	return slices.Concat(v.problems(m, readiness.NoService), v.offSegment(m), v.blockedPort(m))
}

// doubts returns why vipd cannot tell whether m would serve.
func (v view) doubts(m cluster.MemberStatus) []diag.Diagnostic {
	_, reported := v.Reports[m.ID].Groups[v.group]
	var why string
	switch {
	case !reported:
		why = "has not reported yet, or runs an earlier release"
	case m.ObstacleKind(v.Detect) == obstacle.Exclusive:
		why = "takes over only once its exclusive check passes"
	case m.SlowHook != "":
		why = "still runs its " + m.SlowHook + " hook"
	case m.ServiceFailed:
		why = "failed to run the service when it last held"
	case m.Reach.Failure != "" && m.Reach.Term == v.Term:
		why = "cannot reach the VIP, and the fault may be its own"
	case v.part(m.Member).Probed == readiness.No && v.part(v.Leader).Probed == readiness.Yes:
		why = "gets no probes from a load balancer, unlike the holder"
	default:
		return append(v.problems(m, readiness.Doubt), v.configDoubts(m)...)
	}
	return []diag.Diagnostic{diag.FailoverUnverified(m.Name, m.Name+" "+why)}
}

func (v view) warnings() (all []diag.Diagnostic) {
	for _, m := range v.Members { // in an order that does not change
		if v.runs(m.ID) {
			all = slices.Concat(all, v.blockedLinks(m), v.problems(m, readiness.NoVote, readiness.NoHold), v.failures(m))
		}
	}
	return slices.Concat(all, v.itemWarnings(), v.copies(), v.severalPrimaries(), v.unfenceable())
}

func (v view) runs(id string) bool {
	return slices.ContainsFunc(v.running, func(m cluster.MemberStatus) bool { return m.ID == id })
}
