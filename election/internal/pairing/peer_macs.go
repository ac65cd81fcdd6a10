package pairing

import "github.com/hashicorp/raft"

// This file finds the MAC addresses of the peer, which each host reports in its member record. A host whose peer is
// silent sends its probes for the VIPs there, and takes over if nobody answers. With another machine's addresses it
// could miss a peer that still serves.

// memberMACs has the MAC addresses that each member has reported last.
type memberMACs map[raft.ServerID][]string

// macsOf returns the MAC addresses with which the peer answers for the VIPs, or nil if it has reported none.
func (c *Casting) macsOf(peer raft.ServerID) []string {
	if m, _ := c.group.Machine.State().Member(string(peer)); len(m.Reach.MACs) > 0 {
		return m.Reach.MACs
	}
	if logged := c.loggedMACs.Load(); logged != nil {
		return (*logged)[peer]
	}
	return nil
}

// loadMACs reads the members' MAC addresses from the log. A host that starts alone has no leader, and so does not
// apply its log, but needs them for its probes. The log may also have the records of members that were removed since.
func (c *Casting) loadMACs() {
	logged := make(memberMACs)
	for command := range c.group.Data.Logged() {
		if m := command.Member; m != nil && len(m.Reach.MACs) > 0 {
			logged[raft.ServerID(m.ID)] = m.Reach.MACs
		}
	}
	c.loggedMACs.Store(&logged)
}
