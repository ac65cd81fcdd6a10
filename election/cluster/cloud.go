package cluster

import "time"

// Cloud is a member's view of the cloud's scheduled events, and its request for
// maintenance.
type Cloud struct {
	VM         string           `json:"vm"`                   // the name of the member's virtual machine
	Events     []ScheduledEvent `json:"events,omitempty"`     // events that affect members, as read by this member
	Interrupts bool             `json:"interrupts,omitempty"` // the cloud is about to interrupt this member
	// Turn is the maintenance lock. In a report, the member requests it; in the
	// replicated state, the member holds it. Only one member does at a time,
	// until it stops requesting it or is removed.
	Turn bool `json:"turn,omitempty"`
}

// ScheduledEvent is upcoming cloud maintenance of virtual machines. Package
// azure documents the fields.
type ScheduledEvent struct {
	ID        string        `json:"id"`
	Kind      string        `json:"kind"`
	VMs       []string      `json:"vms"`
	User      bool          `json:"user,omitempty"`
	Started   bool          `json:"started,omitempty"`
	NotBefore time.Time     `json:"not_before,omitzero"`
	Lasts     time.Duration `json:"lasts,omitempty"`
	Distant   bool          `json:"distant,omitempty"`
	Others    bool          `json:"others,omitempty"`
}

// withMaintenanceLock returns m with Cloud.Turn cleared if another member holds the
// maintenance lock.
func (s State) withMaintenanceLock(m Member) Member {
	_, taken := s.find(func(o Member) bool { return o.ID != m.ID && o.Cloud.Turn })
	m.Cloud.Turn = m.Cloud.Turn && !taken
	return m
}
