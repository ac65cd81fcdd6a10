package rollout

import (
	"fmt"
	"slices"
	"time"
)

// Verdict says what a rollout does to the VIPs of a group.
type Verdict string

// The verdicts.
const (
	Stays    Verdict = "stays"
	MayMove  Verdict = "may_move"
	Moves    Verdict = "moves"
	Released Verdict = "released" // no host holds afterwards
)

// Forecast is the verdict for one group.
type Forecast struct {
	Group   string  `json:"group"` // "" is the default group
	Holder  string  `json:"holder"`
	Verdict Verdict `json:"verdict"`
	Why     string  `json:"why,omitempty"`
}

// hostOutlook is an outlook with the name of its host.
type hostOutlook struct {
	Outlook
	host string
}

// forecasts judges each group that has a holder.
func forecasts(hosts []Host) (all []Forecast) {
	var outlooks []hostOutlook
	for _, h := range hosts {
		for _, o := range h.Groups {
			outlooks = append(outlooks, hostOutlook{o, h.Name})
		}
	}
	for _, holder := range outlooks {
		if !holder.Holds {
			continue
		}
		eligible := slices.DeleteFunc(slices.Clone(outlooks), func(o hostOutlook) bool {
			return o.Group != holder.Group || o.Holds || o.Obstacle != ""
		})
		verdict, why := judge(holder, eligible)
		all = append(all, Forecast{Group: holder.Group, Holder: holder.host, Verdict: verdict, Why: why})
	}
	return all
}

// judge says whether the holder keeps its group. eligible are the standbys that could take over afterwards.
func judge(holder hostOutlook, eligible []hostOutlook) (Verdict, string) {
	obstacle := "on " + holder.host + ", " + holder.Obstacle
	switch {
	case holder.Frozen && !holder.Leaves && !holder.Gains:
		return Stays, "the group is frozen"
	case holder.Obstacle != "" && len(eligible) > 0:
		return Moves, obstacle
	case holder.Obstacle != "" && holder.Releases:
		return Released, obstacle + ", and no other host is eligible"
	case holder.Obstacle != "":
		return Stays, obstacle + ", but no other host is eligible"
	}
	preempting := slices.DeleteFunc(slices.Clone(eligible), func(o hostOutlook) bool { return !o.Preempts })
	for _, standby := range preempting {
		if standby.Priority > holder.Priority {
			return Moves, fmt.Sprintf("%s preempts after its preempt_delay, with priority %d against %d",
				standby.host, standby.Priority, holder.Priority)
		}
	}
	return judgeDoubts(holder, preempting)
}

// rolloutTime is more than a rollout usually takes. A standby with a shorter preempt_delay can act in the middle of it.
const rolloutTime = 10 * time.Second

// judgeDoubts is [judge] for a holder that has no certain reason to hand over.
func judgeDoubts(holder hostOutlook, preempting []hostOutlook) (Verdict, string) {
	if holder.Gains {
		return MayMove, "it gets a VIP from another group"
	}
	for _, standby := range preempting {
		if standby.Priority > holder.PriorityBefore && standby.PreemptDelay < rolloutTime {
			return MayMove, standby.host + " outranks " + holder.host + " until both have reloaded, and preempts"
		}
	}
	for _, o := range append([]hostOutlook{holder}, preempting...) {
		if o.Doubt != "" {
			return MayMove, "on " + o.host + ", " + o.Doubt
		}
	}
	return Stays, ""
}
