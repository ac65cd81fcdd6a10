package daemon

import (
	"errors"
	"time"

	"github.com/vipd/vipd/agent"
)

// tolerance returns how long a fault of the network may last without consequences. With a grace period it outlasts
// the lease: a holder that has lost its peers too would otherwise stop its service for a switchover that cannot succeed.
func (g *group) tolerance() time.Duration {
	if g.cfg.settings().Grace > 0 {
		return g.node.Detect()
	}
	return g.node.Detect() / 2
}

// interfaceError is an obstacle that the state of the interfaces causes.
type interfaceError struct{ error }

func (e interfaceError) Unwrap() error { return e.error }

// OfInterfaces marks the error for [tolerantKernel]. Any [Kernel] may return errors with this method.
func (interfaceError) OfInterfaces() {}

// tolerantKernel tells the agent for how long to ignore an obstacle of the interfaces.
type tolerantKernel struct {
	agent.Kernel
	tolerance func() time.Duration
}

// Bindable returns why Bind would fail, or nil.
func (k tolerantKernel) Bindable() error {
	err := k.Kernel.Bindable()
	if _, ok := errors.AsType[interface {
		error
		OfInterfaces()
	}](err); ok {
		return toleratedError{err, k.tolerance()}
	}
	return err
}

type toleratedError struct {
	error
	limit time.Duration
}

func (e toleratedError) Unwrap() error            { return e.error }
func (e toleratedError) Tolerance() time.Duration { return e.limit }
