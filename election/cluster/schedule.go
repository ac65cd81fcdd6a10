package cluster

import "time"

// Appointment is a scheduled switchover.
type Appointment struct {
	At    time.Time `json:"at"`              // by the clock of the leader at that time; zero if nothing is scheduled
	Node  string    `json:"node,omitempty"`  // name or ID of the target member; empty for the best candidate
	Hasty bool      `json:"hasty,omitempty"` // skip warming up the successor and the drain time
	By    string    `json:"by"`              // who requested it, and on which member
}

// maxScheduleDelay is how late a scheduled switchover may still run, for example after
// a period without a leader.
const maxScheduleDelay = 10 * time.Minute

// Due reports whether the scheduled time has come, and whether it passed so
// long ago that the switchover must be dropped.
func (a Appointment) Due(now time.Time) (due, missed bool) {
	due = !a.At.IsZero() && !now.Before(a.At)
	return due, due && now.Sub(a.At) > maxScheduleDelay
}
