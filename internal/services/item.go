package services

import (
	"context"
	"time"

	"github.com/vipd/vipd/internal/diag"
)

// This file declares what the manager needs of an item of the key services, so that it can treat systemd units and OCF
// resources alike. An item is verified stopped when it is inactive, its stop commands have succeeded, and none of its
// processes is left. Only that lets another host start it.

// Item is a unit or an OCF resource. A [Manager] runs a list of them.
type Item interface {
	// Start returns nil once the item runs. It ends within the item's timeout, or its overtime.
	Start(context.Context) error
	// Stop returns nil only if the item is verified stopped. It ends within the item's timeout.
	Stop(context.Context) error
	// Watch reports each change of the item, or why it cannot be observed, until ctx is done.
	Watch(ctx context.Context, report func(Observation, error))
	// IsOut reports whether the item is known not to run, even if Watch has yet to report that.
	IsOut(context.Context) bool
	// StopTime returns how long a stop may take that follows the job last.
	StopTime(last Job) time.Duration
}

// Activity is what an item does.
type Activity int

// The activities.
const (
	Unseen   Activity = iota // nothing is known
	Running                  // it runs
	Ending                   // it is on its way down
	Inactive                 // it neither runs nor is about to
	Unready                  // it starts, or neither runs properly nor is inactive
)

// Observation is what is known about an item at one moment.
type Observation struct {
	Activity Activity
	Text     string // completes "the item is"
	Failed   bool   // it is inactive after a failure
	Starting bool   // systemd carries out its start, within the unit's own limit
	// Commanded says that its supervisor, which is systemd, has a job for it. Stopping says that this job is a stop.
	Commanded, Stopping bool
	Restarts            uint32 // by its supervisor, since the last start by a command
	Words               string // its last error line before the last of them
	// Unverified says that it is inactive, but that something speaks against its stop, such as a remaining process.
	Unverified bool
	// FailedStop is the stop command that has failed; zero if none has.
	FailedStop failure
	// Obstacle is why it cannot run on this host. Missing says that an earlier item may provide what it lacks.
	Obstacle diag.Diagnostic
	Missing  bool
	Refusal  string          // what its agent has said about the obstacle
	Warning  diag.Diagnostic // about an item that runs
}

// failure says why a stop has failed, and what to do about it. It is zero if none has.
type failure struct{ why, remedy string }

func (o Observation) runs() bool { return o.Activity == Running }

func (o Observation) isInactive() bool { return o.Activity == Inactive }

// obstructs reports whether the obstacle counts. first says that no item starts before this one.
func (o Observation) obstructs(first bool) bool {
	return o.Obstacle.Code != "" && (first || !o.Missing)
}
