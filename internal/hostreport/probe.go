package hostreport

import (
	"context"
	"time"
)

const (
	// Interval is the time between two verifications. A long detect stretches it for the links.
	Interval = 10 * time.Second
	// Timeout limits one attempt to connect. It allows for a lost SYN.
	Timeout = 3 * time.Second
)

// Probe verifies one thing that this host needs in a failover. It runs on its own goroutine, and never twice at once.
// What it finds is reported once a second run has found something too.
type Probe struct {
	// Run returns the problems. Their texts name this host, since all hosts show them, and do not change while they last.
	Run func(context.Context) []Problem
	// Every is the time between two runs that find nothing; 0 means [Interval].
	Every time.Duration
	// Overdue is reported while a run takes longer than [Interval].
	Overdue []Problem
	// Timer has the speed of the disk, if the probe measures that; else nil.
	Timer *WriteTimer
}
