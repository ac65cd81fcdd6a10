package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/diag"
)

// Explain sets each member's Why, the reason that it holds or does not. It also
// clears any HoldDown or RetryAt that has no effect.
func (s *Status) Explain(now time.Time) {
	for i := range s.Members {
		m := &s.Members[i]
		m.Member = m.Beside(s.Leader)
		if m.HoldDown.Before(now) || !m.Preempt || m.EffectivePriority() <= s.Leader.EffectivePriority() || m.Relieves(s.Leader) {
			m.HoldDown = time.Time{}
		}
		if m.RetryAt <= now.Unix() {
			m.RetryAt = 0
		}
		what, _ := m.Obstacle(s.Detect)
		switch {
		case m.ID == s.Leader.ID && m.Contact <= s.Detect:
			m.Why = s.explainLeader(*m, what)
		case what != "" && !s.isOutdated(*m):
			m.Why = what
		default:
			m.Why = s.explainOther(*m)
		}
	}
}

// isOutdated reports whether only its last report says that m is unhealthy: without a leader it cannot send another.
func (s *Status) isOutdated(m MemberStatus) bool {
	cannotReport := s.Leader.ID == "" && m.ID != s.ID && m.Contact < 0
	unhealthy := !m.Healthy && !m.Witness && !m.Paused && !m.Stopped
	return cannotReport && unhealthy
}

// ObstacleKind returns what disqualifies or impairs a member as holder, regardless of the other members.
func (m MemberStatus) ObstacleKind(detect time.Duration) ObstacleKind {
	switch {
	case m.Contact > detect && m.Stopped:
		return ObstacleDaemonStopped
	case m.Contact > detect:
		return ObstacleUnreachable
	case m.Witness:
		return ObstacleWitness
	case m.Paused:
		return ObstaclePaused
	case m.Excluded && m.Reason == diag.HaltReason:
		return ObstacleServiceStopped
	case m.Excluded && m.Reason == diag.QuorumEndingReason:
		return ObstacleQuorumEnding
	case m.Excluded:
		return ObstacleExclusive
	case !m.Able:
		return ObstacleIneligible
	case !m.Voter:
		return ObstacleNoVote
	case !m.Healthy:
		return ObstacleUnhealthy
	}
	return NoObstacle
}

// Obstacle describes [MemberStatus.ObstacleKind], with a hint to fix it. Both are empty if there is no obstacle.
func (m MemberStatus) Obstacle(detect time.Duration) (what, hint string) {
	switch m.ObstacleKind(detect) {
	case ObstacleDaemonStopped:
		return m.Reason, "`systemctl start vipd` there"
	case ObstacleUnreachable:
		return fmt.Sprintf("unreachable for more than %s", detect), "check that host and the network"
	case ObstacleWitness:
		return "a witness, which votes and never holds", "add the VIPs to its configuration if it should hold them"
	case ObstaclePaused:
		return "paused by an operator", "run `vipd resume " + m.Name + "`"
	case ObstacleServiceStopped:
		return m.Reason, "run `vipd service start`"
	case ObstacleQuorumEnding:
		return m.Reason, "start vipd on that member again"
	case ObstacleExclusive:
		return m.Reason, "switch the service over with its own tools, and the VIP follows"
	case ObstacleIneligible:
		return "ineligible: " + m.Reason, "fix the cause"
	case ObstacleNoVote:
		return "has no vote yet", "wait until it has caught up; the second host also needs a witness, a third host or `vipd pair`"
	case ObstacleUnhealthy:
		return "unhealthy: " + m.Reason, "fix the cause"
	case NoObstacle:
	}
	return "", ""
}

// explainLeader says why the leader holds, or does not hold; what is the leader's obstacle.
func (s *Status) explainLeader(m MemberStatus, what string) string {
	_, holds := s.Holder()
	switch {
	case s.Holding == nil:
		return "leads, and does not say whether it holds"
	case what != "" && (!holds || !m.Able):
		return "leads, and does not hold: " + what
	case !holds && s.Holding.Failure != "":
		return "leads, and does not hold yet: " + s.Holding.Failure
	case !holds:
		return "leads, and does not hold yet"
	case m.Paused:
		return "holds although paused: " + s.whyNoSwitchover("no other host can take over")
	case !m.Healthy:
		return fmt.Sprintf("holds although unhealthy (%s): %s", m.Reason, s.whyNoSwitchover("no other host is healthy"))
	}
	why := "holds"
	if reason := s.lastReason(); reason != "" {
		why += ": " + reason
	}
	if best, ok := s.best(); ok && best.Outranks(m.Member) {
		return fmt.Sprintf("%s (priority %d; %s has %d)", why, m.EffectivePriority(), best.Name, best.EffectivePriority())
	}
	return fmt.Sprintf("%s (priority %d)", why, m.EffectivePriority())
}

// lastReason says how the leader became the holder, or returns "" if that is
// not in the history yet. What was wrong with the previous holder may be over, so only the history says that.
func (s *Status) lastReason() string {
	for _, c := range slices.Backward(s.History) {
		switch {
		case c.Again:
		case c.To != s.Leader.Name:
			return ""
		case c.Asked, !c.Planned, c.From == "":
			return c.Reason
		case c.From == c.To:
			return "nobody took over from it"
		default:
			return c.From + " handed over"
		}
	}
	return ""
}

// whyNoSwitchover says why an unhealthy or paused holder has not handed over.
func (s *Status) whyNoSwitchover(alone string) string {
	switch _, other := s.best(); {
	case !other:
		return alone
	case s.Frozen != nil:
		return "the cluster is frozen"
	}
	return "it is about to hand over"
}

// explainOther says why a healthy, eligible member is not the holder.
func (s *Status) explainOther(m MemberStatus) string {
	own := m.EffectivePriority()
	others := s.Leader.EffectivePriority()
	switch {
	case s.Leader.ID == "":
		return "there is no leader now"
	case m.NoService != "":
		return "the last choice, and does not preempt: " + m.NoService
	case m.Cloud.Interrupts:
		return "ready, and the last choice: its cloud is about to interrupt it"
	case m.SlowHook != "":
		return fmt.Sprintf("ready, but its %s hook is still running: until that ends, it ranks below idle hosts and does not preempt", m.SlowHook)
	case m.ServiceFailed && !(m.Preempt && m.Preempts(s.Leader, false)):
		return fmt.Sprintf("ready, but its service failed when it last held: until `vipd resume %s`, it ranks below other healthy hosts and does not preempt", m.Name)
	case own < others:
		return fmt.Sprintf("ready; priority %d, %s has %d", own, s.Leader.Name, others)
	case own == others:
		return fmt.Sprintf("ready; the same priority as %s", s.Leader.Name)
	case s.Frozen != nil:
		return fmt.Sprintf("ready and preferred (priority %d), but the cluster is frozen", own)
	case m.Preempt && !m.HoldDown.IsZero():
		return fmt.Sprintf("ready and preferred (priority %d): takes over by itself, after its hold-down", own)
	case m.Preempt:
		return fmt.Sprintf("ready and preferred (priority %d): takes over by itself, after its preempt_delay", own)
	}
	return fmt.Sprintf("ready and preferred (priority %d), and does not preempt: takes over when the holder fails", own)
}

// ObstacleKind says why a member cannot take over: code decides by it, and only people read the text.
// It is derived from a member's present record. If several apply, the first counts.
type ObstacleKind int

// The kinds.
const (
	NoObstacle             ObstacleKind = iota
	ObstacleDaemonStopped               // vipd was stopped there
	ObstacleUnreachable                 // the leader does not hear it
	ObstacleWitness                     // it never holds
	ObstaclePaused                      // by `vipd pause` or `vipd service unmanage`
	ObstacleServiceStopped              // by `vipd service stop`
	ObstacleQuorumEnding                // a member that the quorum needs is shutting down
	ObstacleExclusive                   // only an exclusive check does not pass there
	ObstacleIneligible                  // it could not hold even if no other member could
	ObstacleNoVote                      // it is no voter yet
	ObstacleUnhealthy                   // it would hold only as a last resort
)
