package castingvote

import (
	"encoding/json"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
)

// This file finds the MAC addresses of the peer, which each host reports in its member record. A host whose peer is
// silent sends its probes for the VIPs there, and takes over if nobody answers. With outdated addresses, or those of
// another machine, it could miss a peer that still serves.
//
// A host that starts alone has no leader, and so does not apply its log: its state is that of its last snapshot. Newer
// addresses are then only in the log.

// unappliedMACs has the MAC addresses from the log entries that were not applied at the start.
type unappliedMACs struct {
	// applied is the index of the last entry that the state reflected then.
	applied uint64
	// byMember has the last report of each member after that entry, also of members that were removed since.
	byMember map[raft.ServerID][]string
}

// macsOf returns the MAC addresses with which the peer answers for the VIPs, or nil if it has reported none.
func (c *Casting) macsOf(peer raft.ServerID) []string {
	member, _ := c.group.Machine.State().Member(string(peer))
	logged := c.loggedMACs.Load()
	if logged == nil || len(logged.byMember[peer]) == 0 {
		return member.Reach.MACs
	}
	// Once a leader has the log applied, the state follows the peer's reports, and what was read at the start ages.
	stateHasAdvanced := c.group.Raft.AppliedIndex() != logged.applied
	if stateHasAdvanced && len(member.Reach.MACs) > 0 {
		return member.Reach.MACs
	}
	return logged.byMember[peer]
}

// loadMACs reads the members' MAC addresses from the entries that are not applied yet. It leaves out the earlier ones,
// which may be older than the snapshot: a follower that is sent a snapshot keeps its old entries.
func (c *Casting) loadMACs() {
	logged := unappliedMACs{applied: c.group.Raft.AppliedIndex(), byMember: make(map[raft.ServerID][]string)}
	last := c.group.Raft.LastIndex()
	for index := logged.applied + 1; index <= last; index++ {
		if m := c.memberRecordAt(index); m != nil && len(m.Reach.MACs) > 0 {
			logged.byMember[raft.ServerID(m.ID)] = m.Reach.MACs
		}
	}
	c.loggedMACs.Store(&logged)
}

// memberRecordAt returns the member record in a log entry, or nil if it has none or cannot be read. Raft itself
// reports errors of the log.
func (c *Casting) memberRecordAt(index uint64) *cluster.Member {
	var entry raft.Log
	if err := c.group.Data.GetLog(index, &entry); err != nil || entry.Type != raft.LogCommand {
		return nil
	}
	var command cluster.Command
	if err := json.Unmarshal(entry.Data, &command); err != nil {
		return nil
	}
	return command.Member
}
