package fitness

import (
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
)

// CampaignDelay returns this member's extra campaign delay. The first choice has none, or the second would overtake it.
func (r *Reporter) CampaignDelay() time.Duration {
	if delay := r.conditionDelay(); delay > 0 && !r.isFirstChoice() {
		return delay
	}
	return 0
}

// isFirstChoice reports whether [group.Group.Order] prefers this member to another eligible one, by a record that is no
// better than its present condition. The status has then named it as the successor.
func (r *Reporter) isFirstChoice() bool {
	heard, _ := r.group.Protocol.LastHeard()
	order := r.group.Order()
	st := r.group.Machine.State()
	if heard == 0 || len(order) < 2 || order[0] != r.group.Self || r.diskFitness() != lease.Ready {
		return false
	}
	recorded, _ := st.Member(string(r.group.Self))
	second, _ := st.Member(string(order[1]))
	r.mu.Lock()
	defer r.mu.Unlock()
	return second.Able && !r.cutOff && cluster.Compare(r.condition.Of(recorded), recorded) <= 0
}

// conditionDelay returns a delay if this member is not healthy or is stuck in a
// hook, which the others may not know yet. The delay exceeds both the members'
// clock drift and the spread of the leader's last heartbeats.
func (r *Reporter) conditionDelay() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cutOff && r.group.HasStoredVoter() { // longer than a campaign: the witness would vote for this host again
		return 4 * lease.StoredDetect(r.group.Detect())
	} else if r.cutOff {
		return r.group.Detect() / 2
	}
	switch min(r.condition.Fitness, r.diskFitness()) {
	case lease.Ready:
		if r.condition.SlowHook != "" {
			return r.group.Detect() / 6
		}
		return 0
	case lease.Unable:
		return r.group.Detect() / 2
	default:
		return r.group.Detect() / 4
	}
}
