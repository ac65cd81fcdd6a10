package hooks

import (
	"context"
	"errors"
	"fmt"

	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/hint"
)

// FenceStatus asks the fence agent about a host. It returns nil if the host is on, and [fence.ErrOff] if it is off.
// Like Tell, it neither waits for other calls nor delays them. The output is not logged.
func (r *Runner) FenceStatus(ctx context.Context, device *fence.Device, host string) error {
	s := r.config().fence()
	if s.agent == nil || (fence.Call{Device: s.agent, Host: host}).Key() != (fence.Call{Device: device, Host: host}).Key() {
		return errors.New("the configuration has changed")
	}
	e := Event{State: "STATUS", OldHolder: host, Agent: &fence.Call{Device: s.agent, Action: fence.Status, Host: host}}
	ctx, cancel := context.WithTimeoutCause(ctx, device.CallTimeout(), timeoutError(device.CallTimeout()))
	defer cancel()
	err := r.call(ctx, s, e)
	if fence.SaysOff(err) {
		return fence.ErrOff
	}
	return err
}

// fenceWithAgent has the fence agent switch e.OldHolder off.
func (r *Runner) fenceWithAgent(ctx context.Context, s Script, e Event) error {
	e.Agent = &fence.Call{Device: s.agent, Action: fence.Off, Host: e.OldHolder}
	if err := e.Agent.Check(); err != nil {
		return err
	}
	err := r.run(ctx, s, e, r.runWithTimeout)
	if _, timedOut := errors.AsType[timeoutError](err); timedOut {
		return hint.Add(err, fmt.Sprintf("check the fence device of %s, or raise fencing.timeout", e.OldHolder))
	}
	return err
}

// Is lets the caller of a fence tell that its outcome is unknown.
func (timeoutError) Is(target error) bool { return target == fence.ErrTimedOut }
