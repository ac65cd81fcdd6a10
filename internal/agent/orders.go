package agent

// Orders is the pause and shutdown state that an operator or systemd requested.
type Orders struct {
	Paused       bool `json:"Paused"` // this host should not hold
	Unrelieved   bool `json:"-"`      // this host has had the lease while paused, and no other host has since
	Halted       bool `json:"-"`      // this host may not hold, see [Observed]
	QuorumEnding bool `json:"-"`      // the end of the quorum, not an operator, is the cause of Halted
	Stopping     bool `json:"Stopping"`
	Removed      bool `json:"-"`      // the stop is that of a group which has left the configuration
	Hasty        bool `json:"Hasty"`  // skip the successor's warm-up and the drain time
	Urgent       bool `json:"Urgent"` // also do not wait for hooks
	Resume       bool `json:"Resume"` // the stop is a drill: after the switchover the agent continues as a standby
	Done         bool `json:"Done"`   // the agent has stopped
}

// reset forgets all requests but the pause and the halt.
func (o *Orders) reset(paused bool) {
	*o = Orders{Paused: paused, Halted: o.Halted, QuorumEnding: o.QuorumEnding}
}

// noteHalt also ends the back-off, since the operator may have repaired the service meanwhile.
func (d *decision) noteHalt(halted, quorumEnding bool) {
	d.Orders.QuorumEnding = halted && quorumEnding
	if d.Orders.Halted != halted {
		d.Orders.Halted = halted
		d.Search.restart()
		d.Backoff.expire(d.now)
	}
}

func (d *decision) notePause(e PauseChanged) {
	if d.Orders.Paused != e.Paused {
		d.Search.restart()
	}
	d.Orders.Paused = e.Paused
	d.updateRelief()
	if !e.Paused { // resuming means that maintenance on this host is finished
		d.forgetFailures()
		d.repeatIdleHook()
	}
}

// updateRelief keeps a paused holder eligible until another host has the lease. The successor may be paused too before
// it gets the lease, and then nobody would hold.
func (d *decision) updateRelief() {
	o := &d.Orders
	o.Unrelieved = o.Paused && (d.Lease.Held || (o.Unrelieved && !d.Lease.Replaced))
}

func (d *decision) noteStop(e StopAsked) {
	o := &d.Orders
	// Urgent and Resume read what earlier requests have set, so each precedes the field that it reads. Only a second
	// hasty request is urgent, and a drill cannot undo a real stop.
	o.Urgent = o.Urgent || (o.Hasty && e.Hasty)
	o.Hasty = o.Hasty || e.Hasty
	o.Resume = e.Resume && (o.Resume || !o.Stopping)
	o.Removed = o.Removed || e.Removed
	o.Stopping = true
	d.Search.restart()
}

// exit fails the pending requests and stops the agent. It also marks this host ineligible, so that the host starts no
// lease in the moment before Raft shuts down: nothing would bind the VIPs.
func (d *decision) exit() {
	d.refuseTransfer(errStopping)
	d.answerWarmup(errStopping)
	d.answerRemoval(Reply{Err: errStopping})
	d.Orders.Done = true
	d.reportCondition()
	d.do(Exit{})
}

// finishStop is called when a stopping host is no longer leader and has
// released everything.
func (d *decision) finishStop() {
	if !d.Orders.Resume {
		d.exit()
		return
	}
	d.Orders.reset(d.Orders.Paused)
	d.reportCondition()
}
