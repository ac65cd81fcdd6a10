package systemd

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/vipd/vipd/internal/wait"
)

// This file decides whether the server of a unit is frozen, which is the only state in which vipd kills it.
//
// A missing answer cannot decide that: a server that is full, waits for a slow backend or loads its application is as
// silent as a dead one. So the evidence is the kernel's word that none of its processes is allowed to run, because a
// signal has stopped them or their control group is frozen. The server gets no request from vipd, and so neither its
// log, its rate limits nor its backends notice the check.

// FrozenPatience is how long the processes must stay stopped. A snapshot may stop them for a moment.
const FrozenPatience = 2 * time.Second

// ErrFrozen is the failure of the check.
var ErrFrozen = errors.New("its processes have been suspended for " + FrozenPatience.String())

// IsFrozen reports whether no process in some control groups can run for a span of time. It returns at once if one
// runs. What it cannot read counts as running.
func IsFrozen(ctx context.Context, groups []string, span time.Duration) bool {
	return isFrozen(ctx, func() processes { return processesIn(groups) }, span)
}

// isFrozen is [IsFrozen] for the processes that list returns. The same ones must be stopped at both ends of the span,
// and must not have run in between: a throttle such as cpulimit stops a process most of the time, and its count of
// context switches then rises.
func isFrozen(ctx context.Context, list func() processes, span time.Duration) bool {
	before := list()
	return len(before) > 0 && !before.anyRuns() && wait.Sleep(ctx, span) && maps.Equal(before, list())
}
