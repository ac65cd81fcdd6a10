package fence

import (
	"context"
	"errors"
	"time"
)

// This file declares how hosts tell each other of fences that may still take effect. A device can carry out a request
// after its agent has failed or was killed. Until that is ruled out, the target must not take over a service. Package
// internal/daemon/fencer keeps the requests, and acts on them.

// Request is a fence whose outcome is not known yet. Its JSON is stored. It has durations, since the hosts' clocks differ.
type Request struct {
	// ID is random.
	ID      string `json:"id"`
	By      string `json:"by"`   // the name of the member that has made it
	Host    string `json:"host"` // the ID of the target, whose name and address follow
	Name    string `json:"name"`
	Address string `json:"address"`

	// CutsPower says that the device switches the host off, so that its success is proof for all groups.
	CutsPower bool `json:"cuts_power,omitempty"`
	// Ended says that the agent or hook has ended without an outcome. Otherwise it is still running.
	Ended bool `json:"ended,omitempty"`
	// Age is the time since the request was made, as of when it was written.
	Age  time.Duration `json:"age"`
	Left time.Duration `json:"left"` // until it can no longer take effect
}

// Requests has the requests of each member that has any, by its ID.
type Requests map[string][]Request

// Board stores the requests. The election implements it. Only Post and Ask block.
type Board interface {
	// Posted returns this host's copy of those in the cluster's log.
	Posted() Requests
	// Changed returns a channel that is closed when that may have changed.
	Changed() <-chan struct{}
	// Post replaces a member's requests in the log, and returns all as of that write.
	Post(ctx context.Context, by string, requests []Request) (Requests, error)

	// Keep replaces this host's own on its disk.
	Keep([]Request) (onDisk <-chan struct{})
	// Kept returns those of an earlier process, and how long ago that wrote them.
	Kept() (_ []Request, age time.Duration)
	// Ask returns what another member keeps.
	Ask(ctx context.Context, id string) ([]Request, error)
}

// ErrTimedOut is in the error of an agent or hook that was ended for its timeout.
var ErrTimedOut = errors.New("timed out")

// ErrLost is in the error of a script that has ended with its script runner.
var ErrLost = errors.New("it ended during a request")

// MayStillAct reports whether a device may yet carry out an [Off] that has failed with err. A device may do so whenever
// the agent or hook has run. The agent's output is no evidence: agents report a failed login or a lost connection also
// after the device has accepted the request.
func MayStillAct(err error) bool {
	var exit interface{ ExitCode() int }
	return errors.Is(err, ErrTimedOut) || errors.Is(err, ErrLost) || errors.As(err, &exit)
}
