package castingvote

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/downtime"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/pair"
)

// After a takeover in a pair, the loser's logs may end with entries that it has committed alone. This file removes
// them, which is called a rewind (Rule "yield", test/model/pair.pml). Raft would not: it assumes that committed entries
// never conflict, and cannot undo what it has applied. So a rewind happens before the next start of each log.
//
// Discarding the whole log would be simpler, but the host could then not take over until it has caught up, and the
// winner may fail before that. A rewind is impossible once a snapshot covers the entries, so this file also delays
// snapshots while the peer is away. In the maps, "" is the ID of the cluster's log.

// RewindCluster carries out a pending rewind of the cluster's log. If that is impossible, votes.Discard stays set, and
// the caller must discard the logs. The request is cleared last, so a crash repeats the work.
func RewindCluster(st *datadir.Store, id *datadir.Identity, votes *Stored) error {
	if !votes.Discard || len(votes.Rewind) == 0 {
		return nil
	}
	if after, due := votes.Rewind[""]; due {
		if !canRewind(st, after) {
			votes.Rewind = nil
			return nil
		}
		// The identity is written first, while the log still shows what it must forget.
		if err := forgetAfter(st, id, after); err != nil {
			return err
		}
		if err := rewind(st, after); err != nil {
			return err
		}
	}
	votes.Discard = false
	votes.Keep = nil
	delete(votes.Rewind, "")
	return Save(st, *votes)
}

// forgetAfter removes from the identity what rests on the entries after an index: the groups that they have created, and
// the grants of this host's VIPs.
func forgetAfter(st *datadir.Store, id *datadir.Identity, after uint64) error {
	older, err := groupsUpTo(st, after)
	if err != nil {
		return fmt.Errorf("read the groups of the cluster: %w", err)
	}
	for _, c := range commandsAfter(st, after) {
		// The same command marks an existing group as dormant, or wakes it. Its log has votes and entries that the peer
		// relies on, and must not begin again.
		if c.Group != nil && !slices.Contains(older, c.Group.ID) {
			id.Begun = slices.DeleteFunc(slices.Clone(id.Begun), func(g cluster.GroupInfo) bool { return g.ID == c.Group.ID })
		}
		if c.Claim != nil && c.Claim.ID == id.ID {
			id.Granted = nil
			id.Established = nil
		}
	}
	return st.SetIdentity(*id)
}

// groupsUpTo returns the IDs of the groups in the last snapshot, and in the entries up to an index.
func groupsUpTo(st *datadir.Store, index uint64) (ids []string, _ error) {
	state, err := lastSnapshot(st)
	if err != nil {
		return nil, err
	}
	for _, g := range state.Groups {
		ids = append(ids, g.ID)
	}
	for _, c := range commandsBetween(st, 0, index) {
		if c.Group != nil {
			ids = append(ids, c.Group.ID)
		}
	}
	return ids, nil
}

// lastSnapshot returns the zero state if there is none.
func lastSnapshot(st *datadir.Store) (cluster.State, error) {
	snapshots, err := st.List()
	if err != nil || len(snapshots) == 0 {
		return cluster.State{}, err
	}
	_, content, err := st.Open(snapshots[0].ID)
	if err != nil {
		return cluster.State{}, err
	}
	machine := cluster.NewMachine(nil)
	err = machine.Restore(content) // which closes it
	return machine.State(), err
}

// RewindGroup carries out a pending rewind of a named group's log. If that is impossible, the comparison with the next
// leader's log has it discarded (Rule "one history").
func (p *Pairing) RewindGroup(g cluster.GroupInfo, st *datadir.Store) error {
	after, due := p.state.Load().Rewind[g.ID]
	if !due {
		return nil
	}
	if canRewind(st, after) {
		if err := rewind(st, after); err != nil {
			return err
		}
	}
	// The request is cleared last, so a crash repeats the rewind.
	p.writing.Lock()
	defer p.writing.Unlock()
	next := p.state.Load().Stored
	next.Rewind = maps.Clone(next.Rewind)
	delete(next.Rewind, g.ID)
	return p.store(next, func(*pairState) {})
}

// canRewind reports whether no snapshot has the entries after an index.
func canRewind(st *datadir.Store, after uint64) bool {
	snapshots, err := st.List()
	return err == nil && after > 0 && (len(snapshots) == 0 || snapshots[0].Index <= after)
}

// rewind removes the entries after an index. Raft's term goes back to the term of the last entry, since a later term
// would depose the holder. The time that this host has served in later terms is forgotten. A rewind can be
// repeated.
func rewind(st *datadir.Store, after uint64) error {
	last, err := st.LastIndex()
	term := termAt(st, after)
	// The timestamp is corrected first, while the log still has the entries that the correction is taken from.
	if err == nil && last > after {
		err = downtime.CorrectStamp(st, term, commandsAfter(st, after))
	}
	if err == nil && last > after {
		// This bypasses the store, which would expect Raft to replace the entries at once.
		err = st.Disk.DeleteRange(after+1, last)
	}
	if err == nil && term != 0 {
		err = errors.Join(st.SetUint64([]byte(group.KeyTerm), term), downtime.ForgetRunAfter(st, term))
	}
	if err != nil {
		return fmt.Errorf("remove the entries that the other host lacks: %w", err)
	}
	return nil
}

// termAt returns the term of an entry, or 0 if that is unknown.
func termAt(st *datadir.Store, index uint64) uint64 {
	snapshots, _ := st.List()
	if len(snapshots) > 0 && snapshots[0].Index == index {
		return snapshots[0].Term
	}
	var entry raft.Log
	_ = st.GetLog(index, &entry) // Raft itself reports log errors
	return entry.Term
}

// commandsAfter returns the commands in a log after an index.
func commandsAfter(st *datadir.Store, index uint64) []cluster.Command {
	last, _ := st.LastIndex() // Raft itself reports log errors
	return commandsBetween(st, index, last)
}

// commandsBetween returns the commands after one index, up to and including another.
func commandsBetween(st *datadir.Store, after, last uint64) (commands []cluster.Command) {
	first, _ := st.FirstIndex() // Raft itself reports log errors
	for i := max(first, after+1); i <= last; i++ {
		var entry raft.Log
		var c cluster.Command
		if st.GetLog(i, &entry) == nil && entry.Type == raft.LogCommand && json.Unmarshal(entry.Data, &c) == nil {
			commands = append(commands, c)
		}
	}
	return commands
}

// MaxRewind is how many entries a host of a pair keeps out of its snapshots for a rewind. Beyond that, the size of the
// log matters more, and a yield discards it.
const MaxRewind = 1000

// rewindable is a group's state machine, which takes no snapshot of entries that the other host of a pair may lack.
type rewindable struct {
	*cluster.Machine
	vote *Casting
}

// StateMachine returns the group's state machine as Raft must see it, so that the log can be rewound.
func (c *Casting) StateMachine() raft.FSM { return rewindable{c.group.Machine, c} }

// Snapshot implements [raft.FSM]. It refuses while the peer is out of contact, and Raft tries again after a few
// minutes.
func (r rewindable) Snapshot() (raft.FSMSnapshot, error) {
	c := r.vote
	own, isPair := pair.New(c.group.View.Voters())
	peer := c.pairing.peer(own)
	covered, _ := c.group.View.Snapshot()
	shared := c.group.Leader() == peer || c.group.Reachable(peer)
	if isPair && !shared && r.Applied() < covered+MaxRewind {
		return nil, raft.ErrNothingNewToSnapshot
	}
	return r.Machine.Snapshot()
}
