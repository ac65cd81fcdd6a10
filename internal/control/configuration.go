package control

import (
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
