package election

// SetSpread tells the cluster [cluster.Member.Successor] and [cluster.Member.ColdStart] of this member.
func (r *reporter) SetSpread(successor string, coldStart bool) {
	r.mu.Lock()
	changed := r.successor != successor || r.coldStart != coldStart
	r.successor, r.coldStart = successor, coldStart
	r.mu.Unlock()
	if changed {
		signal(r.due)
	}
}

// StartedCold reports whether this member leads, and has heard no other leader since its host started.
func (n *Node) StartedCold() bool { return n.startedCold() }

// HeldDown reports whether this member is in its hold-down, see [cluster.History.HoldDown].
func (n *Node) HeldDown() bool { return n.Holders.holdDown(n.name) > 0 }
