package agent

import (
	"errors"

	"github.com/vipd/vipd/internal/hint"
)

var (
	errHandingOver   = errors.New("a switchover is already in progress")
	errStopping      = errors.New("vipd is stopping")
	errLeaseLost     = hint.New("the lease was lost before the switchover finished", "`vipd leader` shows the current holder; repeat the command if necessary")
	errLeaseOver     = errors.New("the lease is over")
	errLeaseGained   = errors.New("this host has acquired the lease")
	errAlreadyLeader = errors.New("this host is already the leader")
	errPreparing     = errors.New("the prepare hook is already running")
	errFrozen        = hint.Add(errors.New("switchovers are frozen in this cluster"), "run `vipd thaw` first")
)
