// Package successor predicts which member would take over if the leader failed now.
//
// It is the only such prediction: the status uses it for the next failover, and `vipd simulate` and the drills for a
// status to which they have applied their scenario. Whether the successor would then serve clients is judged by
// internal/daemon/readiness. All functions are pure.
package successor

import (
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostreport"
)

// A Prediction is the outcome of the election that would follow the leader's failure.
type Prediction struct {
	// Winner is the healthy standby that would be elected or, failing that, one that only waits for its exclusive check.
	// Its ID is empty if there is none.
	Winner cluster.MemberStatus
	// LastResort is the best unhealthy standby that could be elected, if no healthy one could; otherwise its ID is empty.
	LastResort cluster.MemberStatus

	Doubts  []diag.Diagnostic // about the votes that Winner needs
	Reasons []diag.Diagnostic // why there is no Winner
}

// Predict goes through the standbys, best first, until one is eligible and would get enough votes.
func (f Facts) Predict() (p Prediction) {
	voters := slices.DeleteFunc(f.Running(), func(m cluster.MemberStatus) bool {
		return !m.Voter || m.ID == f.Leader.ID
	})
	lacksVotes := len(voters) < f.Needed
	if lacksVotes && f.PairMode() == "" { // a pair lacks a standby, not a quorum
		return Prediction{Reasons: []diag.Diagnostic{diag.FailoverNoQuorum(f.Leader.Name, len(voters), f.Needed)}}
	}
	for _, m := range voters {
		if m.Witness {
			continue
		}
		doubts, against := f.campaign(m, voters)
		kind := m.ObstacleKind(f.Detect)
		if kind == cluster.ObstacleUnhealthy && len(against) == 0 && p.LastResort.ID == "" {
			p.LastResort = m
		}
		if kind != cluster.NoObstacle && kind != cluster.ObstacleExclusive {
			why, hint := m.Obstacle(f.Detect)
			against = []diag.Diagnostic{diag.FailoverNoStandby(m.Name, why, hint)}
		}
		if len(against) == 0 {
			return Prediction{Winner: m, LastResort: p.LastResort, Doubts: doubts}
		}
		p.Reasons = append(p.Reasons, against...)
	}
	switch {
	case len(p.Reasons) > 0:
	case lacksVotes:
		p.Reasons = append(p.Reasons, diag.FailoverNoStandby("", "the other host of the pair is not in contact", "bring it back"))
	default:
		why := "no running member but " + f.Leader.Name + " has this group's VIPs"
		p.Reasons = append(p.Reasons, diag.FailoverNoStandby("", why, "start or add a standby"))
	}
	return p
}

// campaign returns why a candidate would not be elected or, if it might be, the doubts about the votes that it needs.
func (f Facts) campaign(candidate cluster.MemberStatus, voters []cluster.MemberStatus) (doubts, against []diag.Diagnostic) {
	if found := f.Problems(candidate, hostreport.NoVote, hostreport.NoHold); len(found) > 0 {
		return nil, found
	}
	sure, doubts, lost := f.votesFor(candidate, voters)
	switch {
	case sure >= f.Needed:
		return nil, nil
	case sure+len(doubts) >= f.Needed:
		return doubts, nil
	case len(lost) == 0: // too few voters run
		return nil, []diag.Diagnostic{diag.FailoverNoQuorum(f.Leader.Name, len(voters), f.Needed)}
	}
	return nil, lost
}

// votesFor counts the votes that a candidate would get, with its own. It explains each doubtful and each lost one.
func (f Facts) votesFor(
	candidate cluster.MemberStatus, voters []cluster.MemberStatus,
) (sure int, doubts, lost []diag.Diagnostic) {
	for _, m := range voters {
		link, tested := f.Reports[candidate.ID].Links[m.ID]
		if store := f.part(candidate).Store; stored(m) && store != nil {
			link = *store
			tested = true
		}
		switch broken := f.Problems(m, hostreport.NoVote); {
		case m.ID == candidate.ID, pair.IsVoter(m.ID):
			sure++
		case len(broken) > 0:
			lost = append(lost, broken...)
		case link.Failure != "" && stored(m):
			why := "cannot use the witness: " + link.Failure
			lost = append(lost, diag.FailoverNoStandby(candidate.Name, why, "see `vipd witness status`"))
		case link.Failure != "":
			lost = append(lost, f.BlockedLinks(candidate)...)
		case f.part(m).DiskTrouble:
			doubts = append(doubts, diag.FailoverUnverified(m.Name, "the disk of "+m.Name+" may not take its vote"))
		case !tested:
			why := candidate.Name + " has not tested its connection to " + m.Name + " yet"
			doubts = append(doubts, diag.FailoverUnverified(candidate.Name, why))
		default:
			sure++
		}
	}
	return sure, doubts, lost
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
