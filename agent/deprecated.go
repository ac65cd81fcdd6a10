package agent

// Aliases for names from release 0.1.0 that have since moved or changed.

// FenceChecked is the earlier name of [GateChecked].
//
// Deprecated: Use [GateChecked].
type FenceChecked = GateChecked

// Leaving is the earlier name of [Move].
//
// Deprecated: Use [Move].
type Leaving = Move

// SetStanding is the earlier name of [SetCondition].
//
// Deprecated: Use [SetCondition].
type SetStanding = SetCondition

// HoldDown is the length of the first [Backoff].
//
// Deprecated: Use the field Until of [Backoff].
const HoldDown = firstBackoff
