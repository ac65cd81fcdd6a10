package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/internal/diag"
)

// This file applies and lifts the restrictions of a host whose data directory was restored from a backup
// (Rule "restore", test/model/restore.pml).
//
// The host learns of the restore from a peer that has a later mark, which names a state of its disk. The host has then
// forgotten votes and entries on which others rely. So the host stops leading, and neither votes nor holds in a group
// until its log there has caught up with a leader's.
//
// A log has diverged if it may have entries that the cluster never had. Raft cannot repair that, so the node ends with
// [ErrDiverged], and its next start discards the log and gets the leader's.

// ruleRestore names the rule that a mutation test disables to ignore the marks.
const ruleRestore = "restore"

// ErrDiverged ends the node of a host whose log contradicts the leader's, or that was restored from a backup with other
// voters, which may have elected it. The log is discarded when the node is opened again.
var ErrDiverged = errors.New("after a restore from a backup, this host's log differs from the cluster's; it discards its log and gets the leader's")

// logSummary describes one log of a host to a peer, which may have to choose the best log.
type logSummary struct {
	Term      uint64          `json:"term"`               // the host's current term
	LastTerm  uint64          `json:"last_term"`          // of the last entry
	LastIndex uint64          `json:"last_index"`         // of the last entry
	Voters    []raft.ServerID `json:"voters"`             // according to this log; sorted
	Restored  bool            `json:"restored,omitempty"` // this log has not caught up after a restore
	Leads     bool            `json:"leads,omitempty"`    // in Term
	// Expected has the voters as far as the host knows, which differ from Voters if its log is too old. Earlier
	// releases send none.
	Expected []group.VoterAddress `json:"expected,omitempty"`
	// NoWitness says that the host cannot use the object of the witness.
	NoWitness bool `json:"no_witness,omitempty"`
}

// summarize describes this host's log of a group.
func summarize(m *group.Group) logSummary {
	s := logSummary{Term: m.Raft.CurrentTerm(), Voters: slices.Sorted(slices.Values(m.View.Voters())), Restored: m.Restored()}
	s.LastIndex, s.LastTerm = m.View.LastEntry()
	s.Leads = m.View.Leading(s.Term)
	s.Expected = expectedVoters(m)
	s.NoWitness = m.WitnessFails()
	return s
}

// expectedVoters returns the voters of a group as far as this host knows. A restored log may list members that are
// gone, so it goes by the cluster's voters, as the peer that revealed the restore has reported them.
func expectedVoters(m *group.Group) (voters []group.VoterAddress) {
	if reported := m.Host.Restore().Voters; m.Restored() && m != m.Host.Cluster {
		return expectedVoters(m.Host.Cluster)
	} else if m.Restored() && len(reported) > 0 {
		return reported
	}
	for _, s := range m.View.Configuration().Servers {
		if s.Suffrage == raft.Voter {
			voters = append(voters, group.VoterAddress{ID: string(s.ID), Address: string(s.Address)})
		}
	}
	return voters
}

// summarizeLogs describes all logs that run on this host, by the ID of the group.
func (m *Marks) summarizeLogs() map[string]logSummary {
	all := make(map[string]logSummary)
	for _, g := range m.host.Logs() {
		all[g.Info.ID] = summarize(g)
	}
	return all
}

// RestoreState returns which logs have not caught up. It does not block.
func (m *Marks) RestoreState() group.RestoreState {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.restore
}

// noteRestored takes this host out of all elections, because a peer has a mark that it lacks.
func (m *Marks) noteRestored(theirs MarkReport) {
	diverged := slices.ContainsFunc(m.host.Logs(), func(g *group.Group) bool { return mayHaveDiverged(g, theirs.Logs[g.Info.ID]) })
	m.mu.Lock()
	if m.own.Has(theirs.Yours) { // recorded in the meantime
		m.mu.Unlock()
		return
	}
	isNew := m.lost == datadir.Mark{}
	shared := slices.ContainsFunc(theirs.Logs[""].Voters, func(id raft.ServerID) bool { return id != m.host.Cluster.Self })
	m.lost = theirs.Yours
	m.restore = group.RestoreState{
		All: true, Shared: shared, Diverged: m.restore.Diverged || diverged, Discard: m.restore.Discard, Voters: theirs.Logs[""].Expected, Count: m.restore.Count + 1,
	}
	m.mu.Unlock()
	// The state is set first, since withdraw wakes the goroutines that read and store it.
	m.withdraw(m.host.Logs(), isNew)
}

// withdraw takes this host out of the elections of some groups. Their gates close at once. The write is left to
// [Marks.Keep], since the disk may hang. isNew says whether to log a warning.
func (m *Marks) withdraw(groups []*group.Group, isNew bool) {
	for _, g := range groups {
		// The gate closes before the leader steps down, so that no successor finds it open.
		g.Protocol.SetRestored(true, "")
		if g.Raft.State() == raft.Leader && len(g.View.Voters()) > 1 { // nobody could replace the only voter
			g.StepDown(g.Raft.CurrentTerm(), "the log of this host cannot be trusted")
		}
	}
	m.restoreChanged.Send()
	m.due.Send()
	if d := diag.Restored(m.host.Cluster.Name); isNew && !m.RestoreState().Yielded {
		m.host.Cluster.Log.Warn(d.Text, zap.String("code", string(d.Code)))
	}
}

// mayHaveDiverged reports whether this restored member may have had a quorum that the peer's voters do not
// share. If it is the peer's only voter, there is no other log to get.
func mayHaveDiverged(m *group.Group, peer logSummary) bool {
	own := summarize(m).Voters
	return len(own) > 0 && len(peer.Voters) > 0 && !slices.Equal(own, peer.Voters) && !slices.Equal(peer.Voters, []raft.ServerID{m.Self})
}

// noteDiverged makes this host discard a group's log at the next start. The cluster's log lists the groups, so all
// their logs go with it.
func (m *Marks) noteDiverged(g *group.Group) {
	voters := expectedVoters(m.host.Cluster)
	groups := []*group.Group{g}
	isNew := !g.Restored()
	if g == m.host.Cluster {
		groups = m.host.Logs()
	}
	m.mu.Lock()
	r := &m.restore
	if g == m.host.Cluster {
		r.All = true
		r.Diverged = true
		r.Voters = voters
	} else {
		r.Groups = append(slices.Clone(r.Groups), g.Info.ID)
		r.Discard = append(slices.Clone(r.Discard), g.Info.ID)
	}
	r.Shared = true
	r.Count = r.Count + 1
	m.unsaved = true
	m.mu.Unlock()
	m.withdraw(groups, isNew)
}

// noteCaughtUp records that a log has caught up, unless another restore was noticed after the state before.
// Once the cluster's log has, this host knows all groups in which it may have voted.
func (m *Marks) noteCaughtUp(n *group.Group, before group.RestoreState) {
	groups := slices.DeleteFunc(slices.Clone(before.Groups), func(id string) bool { return id == n.Info.ID })
	if before.All {
		for _, g := range n.Host.KnownGroups() {
			groups = append(groups, g.ID)
		}
		for c := range n.Data.Logged() { // the state may lag behind the log
			if c.Group != nil && !slices.Contains(groups, c.Group.ID) {
				groups = append(groups, c.Group.ID)
			}
		}
	}
	m.mu.Lock()
	if now := m.restore; now.Count == before.Count && !now.Discards() && slices.Equal(now.Groups, before.Groups) {
		m.restore = group.RestoreState{Groups: groups, Shared: now.Shared && len(groups) > 0, Yielded: now.Yielded && len(groups) > 0, Count: now.Count}
		m.unsaved = true
		m.resendToAll() // the peers are told, so that the leader wakes the dormant ones among those groups
	}
	m.mu.Unlock()
	m.restoreChanged.Send()
	m.due.Send()
}

// KeepRestoredLogs ends the restrictions of a restored host of a pair that has stored a takeover, and reports whether it
// had any. The votes that it has lost no longer count, and the peer gives up the entries that it lacks (Rules "take over"
// and "yield", test/model/pair.pml).
func (m *Marks) KeepRestoredLogs() bool {
	m.mu.Lock()
	keeps := m.restore.Pending() && !m.restore.Discards() && !m.restore.Yielded
	if keeps {
		m.restore = group.RestoreState{Count: m.restore.Count + 1}
		m.unsaved = true
	}
	m.mu.Unlock()
	if !keeps {
		return false
	}
	for _, g := range m.host.Logs() { // [Checker.CatchUp] may be waiting for a leader
		g.Protocol.SetRestored(false, "")
	}
	m.restoreChanged.Send()
	m.due.Send()
	return true
}

// AwaitDivergence returns [ErrDiverged] when this host must discard its logs, or nil when ctx is done.
func (m *Marks) AwaitDivergence(ctx context.Context) error {
	select {
	case <-m.diverged:
		return ErrDiverged
	case <-ctx.Done():
		return nil
	}
}

// DiscardLogs carries out the discards that stored asks for, before Raft starts. It empties the cluster's log if that
// has diverged, and makes this host begin the affected logs of named groups again, except those whose IDs are in keep.
// Rule "one log" forbids that only because of the lost votes, which Rule "restore" covers. The term goes too: one that
// this host has reached on its own would depose the holder.
//
// The request is cleared last, so a crash repeats the work.
func DiscardLogs(st *datadir.Store, id *datadir.Identity, stored *StoredMarks, keep []string) error {
	var err error
	id.Begun = slices.DeleteFunc(slices.Clone(id.Begun), func(g cluster.GroupInfo) bool { return slices.Contains(stored.Restore.Discard, g.ID) })
	if stored.Restore.Diverged {
		id.Begun = slices.DeleteFunc(id.Begun, func(g cluster.GroupInfo) bool { return !slices.Contains(keep, g.ID) })
		// The grants of VIPs rest on claims in the discarded log.
		id.Granted = nil
		id.Established = nil
		err = errors.Join(st.DiscardLog(), st.SetUint64([]byte(group.KeyTerm), 0))
	}
	if err := errors.Join(err, st.SetIdentity(*id)); err != nil {
		return fmt.Errorf("discard the restored log: %w", err)
	}
	stored.Restore.Diverged = false
	stored.Restore.Discard = nil
	return SaveMarks(st, *stored)
}
