package fitness

import (
	"reflect"
	"slices"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/lease"
)

// Condition is the health and priority that a host reports to its cluster.
type Condition struct {
	Fitness  lease.Fitness   `json:"Fitness"`
	Reason   string          `json:"Reason"`   // why Fitness is not Ready
	Priority int             `json:"Priority"` // 1 to 254, including the check weights; higher is preferred
	Base     int             `json:"Base"`     // the priority without the check weights
	Preempt  bool            `json:"Preempt"`  // this host takes over from a holder of lower priority
	Paused   bool            `json:"Paused"`   // an operator has excluded this host from holding
	Checks   []cluster.Check `json:"Checks"`

	// See [cluster.Member].
	StopFailure   string `json:"StopFailure"`
	Excluded      bool   `json:"Excluded"`
	ServiceFailed bool   `json:"ServiceFailed"`
	SlowHook      string `json:"SlowHook"`
	RetryAt       int64  `json:"RetryAt"`
}

// Of returns m updated with c.
func (c Condition) Of(m cluster.Member) cluster.Member {
	m.Able = c.Fitness != lease.Unable
	m.Healthy = c.Fitness == lease.Ready
	m.Reason = c.Reason
	m.Priority = c.Priority
	m.Base = c.Base
	m.Preempt = c.Preempt
	m.Paused = c.Paused
	m.Checks = c.Checks
	m.StopFailure = c.StopFailure
	m.Excluded = c.Excluded
	m.ServiceFailed = c.ServiceFailed
	m.SlowHook = c.SlowHook
	m.RetryAt = c.RetryAt
	return m
}

// Equal reports whether c and o are identical.
func (c Condition) Equal(o Condition) bool { return reflect.DeepEqual(c, o) }

// isFailing reports whether the service or a check has made this host unhealthy, and no operator's order.
func (c Condition) isFailing() bool {
	checkFails := slices.ContainsFunc(c.Checks, func(check cluster.Check) bool { return !check.Healthy && check.Weight == 0 })
	return c.Fitness != lease.Ready && (c.ServiceFailed || checkFails)
}
