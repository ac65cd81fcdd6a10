package agent

// Connections is the fate of the clients' TCP connections while this host does not have the VIPs. They are reset only
// for a successor, or because the service stops. Otherwise they wait, and resume if the VIPs return.
type Connections struct {
	Kept    bool `json:"Kept"`    // the VIPs were removed without a reset, and no other holder has been told of the connections
	Dropped bool `json:"Dropped"` // their sockets were closed, see [decision.dropConnections]
}

// resetsBeforeUnbind reports whether this host resets the connections itself when it removes the VIPs.
func (s State) resetsBeforeUnbind() bool {
	if s.Move.Stage == Unbinding && s.Move.To != nil {
		return !s.Move.canSendConnections() || !s.Policy.Bequeath
	}
	return s.Orders.Stopping || s.Orders.Halted || s.Policy.endsConnections()
}

// endsConnections reports whether connections cannot wait for the VIPs to return: the service is certain to stop, or no
// successor could reset them later.
func (p Policy) endsConnections() bool { return p.Items != "" || p.Fence || p.Balanced }

// resetsBeforeExpiry reports whether the connections are reset just before the lease expires, after which the gate drops
// the resets too. A host that is cut off cannot tell a successor of them, so here a hook counts as stopping the service.
// With a grace period, nothing stops yet.
func (s State) resetsBeforeExpiry() bool {
	stops := s.Policy.endsConnections() || (s.Policy.Service && s.Policy.hasHook(Backup))
	return stops && s.serves() && s.Policy.Grace == 0 && !s.Restart.InProgress()
}

// leaveConnections resets or keeps the connections, before the VIPs are removed.
func (d *decision) leaveConnections() {
	d.Connections.Kept = !d.resetsBeforeUnbind()
	if !d.Connections.Kept {
		d.do(ResetConnections{})
	}
}

// settle records that the kept connections have resumed, or are known to the new holder.
func (c *Connections) settle() { *c = Connections{} }

// dropConnections closes the sockets of the kept connections while a successor waits for the hook. The hook may wait
// for the last client, and none can finish without the VIPs.
func (d *decision) dropConnections() {
	c := &d.Connections
	awaited := d.Move.Stage == Hooking && d.Move.To != nil && d.Hook.Running
	if c.Kept && !c.Dropped && awaited {
		c.Dropped = true
		d.do(DropConnections{})
	}
}

// bequeathConnections has the kept connections reset once another host has had the lease. A switchover sends the list
// by itself, see [HandOver].
func (d *decision) bequeathConnections() {
	if d.Connections.Kept && d.Lease.Replaced && d.Move.Stage != Moving {
		d.Connections.settle()
		d.do(Bequeath{})
	}
}
