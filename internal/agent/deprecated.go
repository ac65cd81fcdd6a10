package agent

import "context"

// Names from earlier releases that have since moved or changed.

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

// RemoveService says that a reload has run the STOP hook, and takes the hooks away. failure is empty unless the service
// may still run. It blocks until the [Record] knows.
//
// Deprecated: Use [Agent.StopForRemoval].
func (a *Agent) RemoveService(ctx context.Context, failure string) error {
	request := int(a.requests.Add(1))
	return a.submit(ctx, request, ServiceRemoved{request, failure}).Err
}
