package control

import (
	"time"

	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/config/rollout"
)

// Diff is the response to [GetDiff].
type Diff = drift.Report

// MemberReload is a request to validate or apply the file of one member.
type MemberReload rollout.Order

// MemberReloaded is the response to [PostReloadMember].
type MemberReloaded = rollout.Answer

// ReloadPlan is the response to [PostReloadPlan].
type ReloadPlan = rollout.Rollout

func (r MemberReload) check() error { return Target{Node: r.Node}.check() }

// Detect is the failure detection time: how long a holder may be unreachable
// before a failover.
type Detect struct {
	Detect Millis `json:"detect_ms"`
}

func (d Detect) check() error {
	if detect := d.Detect.Duration(); detect < 50*time.Millisecond || detect > time.Minute {
		return UsageError("give a duration from 50ms to 1m", "detect cannot be %s", detect)
	}
	return nil
}
