package dirty

import "errors"

// This file has the types in which a host describes its own resources. A resource is an item of the key services (a
// systemd unit or an OCF resource), or else whatever the hooks start.

// State is what a host knows about a resource of its own.
type State int

// The states.
const (
	Unknown State = iota // not probed yet
	Stopped              // verified, with no action in flight
	MayRun               // it was started or seen running, and is not verified stopped
)

// Item is the state of one unit or OCF resource on this host.
type Item struct {
	State   State
	Failure string // why its last stop has failed, as a sentence that names it; only with MayRun
	// OCF says that the item is an OCF resource. Nothing announces the start of one, so its state is only known from
	// probes.
	OCF bool
}

// ErrNoHook is the result of a change of role for which no hook has run. A reload may have removed it at the last moment.
var ErrNoHook = errors.New("no hook is configured for this state")

// ErrNotPermitted is the error of a start that has come to an item for which the host has no clearance yet.
var ErrNotPermitted = errors.New("other hosts have yet to be asked whether it runs there")
