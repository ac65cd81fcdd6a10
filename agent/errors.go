package agent

import (
	"errors"

	"github.com/vipd/vipd/hint"
)

var (
	errHandingOver   = errors.New("a hand-over is under way already")
	errStopping      = errors.New("vipd is stopping")
	errLeaseLost     = hint.New("the lease was lost before the hand-over was done", "`vipd leader` says who holds now; if that is not as wanted, repeat the command")
	errLeaseOver     = errors.New("the lease is over")
	errLeaseGained   = errors.New("this host has got the lease")
	errAlreadyLeader = errors.New("this host leads already")
	errPreparing     = errors.New("the prepare hook runs already")
	errFrozen        = hint.Add(errors.New("hand-overs are frozen in this cluster"), "run `vipd thaw` first")
)
