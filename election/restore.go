package election

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/internal/lineage"
	"github.com/vipd/vipd/internal/diag"
)

// A host whose data directory was restored learns that from a peer, see [marks]. It then stops leading, and
// neither votes nor holds in a group until it has caught up there, see catch_up.go (Rule "restore",
// model/restore.pml). The methods in this file run on every host.

// ruleRestore is the name of a rule, see mutants.go.
const ruleRestore = "restore"

// restoreState says which logs have not caught up after a restore.
type restoreState struct {
	All      bool     `json:"all,omitempty"`      // the cluster's log, which lists the groups, has not
	Groups   []string `json:"groups,omitempty"`   // by ID; replaced, never modified
	Shared   bool     `json:"shared,omitempty"`   // a peer has listed other voters than this host
	Diverged bool     `json:"diverged,omitempty"` // see [ErrDiverged]
	Count    int      `json:"-"`                  // restores noticed since the start
}

func (r restoreState) pending() bool { return r.All || len(r.Groups) > 0 }

// ErrDiverged is returned by [Node.Run] on a host that was restored from a backup with other voters. Those
// may have elected it, and Raft cannot tell its entries from the cluster's. The next [Open] discards its logs.
var ErrDiverged = errors.New("the data directory predates a change of the voters; this host discards its logs and gets them from the leader")

// logSummary describes one log of a host.
type logSummary struct {
	Term      uint64          `json:"term"`
	LastTerm  uint64          `json:"last_term"`
	LastIndex uint64          `json:"last_index"`
	Voters    []raft.ServerID `json:"voters"` // sorted
	Restored  bool            `json:"restored,omitempty"`
}

func (m *raftGroup) summarize() logSummary {
	s := logSummary{Term: m.raft.CurrentTerm(), Voters: slices.Sorted(slices.Values(m.view.Voters())), Restored: m.Restored()}
	s.LastIndex, s.LastTerm = m.view.LastEntry()
	return s
}

func (h *localHost) summarizeLogs() map[string]logSummary {
	all := make(map[string]logSummary)
	for _, g := range h.logs() {
		all[g.group.ID] = g.summarize()
	}
	return all
}

// Restored reports whether this host's data directory was restored from a backup, and this group's log has
// not caught up.
func (m *raftGroup) Restored() bool {
	r := m.host.marks.restoreState()
	return r.All || slices.Contains(r.Groups, m.group.ID)
}

func (m *marks) restoreState() restoreState {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.restore
}

// noteRestored takes this host out of all elections, because a peer has a mark that it lacks.
func (m *marks) noteRestored(theirs markReport) {
	diverged := slices.ContainsFunc(m.host.logs(), func(g *raftGroup) bool { return g.mayHaveDiverged(theirs.Logs[g.group.ID]) })
	m.mu.Lock()
	if m.own.Has(theirs.Yours) { // recorded in the meantime
		m.mu.Unlock()
		return
	}
	news := m.lost == lineage.Mark{}
	shared := slices.ContainsFunc(theirs.Logs[""].Voters, func(id raft.ServerID) bool { return id != m.host.cluster.self })
	m.lost, m.restore = theirs.Yours, restoreState{All: true, Shared: shared, Diverged: m.restore.Diverged || diverged, Count: m.restore.Count + 1}
	m.mu.Unlock()
	for _, g := range m.host.logs() {
		g.protocol.SetRestored(true, "")
		if g.raft.State() == raft.Leader && len(g.view.Voters()) > 1 { // nobody could replace the only voter
			g.protocol.Abdicate(g.raft.CurrentTerm())
		}
	}
	m.restoreChanged.send()
	signal(m.due)
	if d := diag.Restored(m.host.cluster.name); news {
		m.host.cluster.log.Warn(d.Text, zap.String("code", string(d.Code)))
	}
}

// mayHaveDiverged reports whether this restored member may have had a quorum that the peer's voters do not
// share. If it is the peer's only voter, there is no other log to get.
func (m *raftGroup) mayHaveDiverged(peer logSummary) bool {
	own := m.summarize().Voters
	return len(own) > 0 && len(peer.Voters) > 0 && !slices.Equal(own, peer.Voters) && !slices.Equal(peer.Voters, []raft.ServerID{m.self})
}

// noteDiverged makes this host discard its logs.
func (m *marks) noteDiverged() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.restore.Diverged, m.unsaved = true, true
	signal(m.due)
}

// noteCaughtUp records that a log has caught up, unless another restore was noticed after the state before.
// Once the cluster's log has, this host knows all groups in which it may have voted.
func (m *marks) noteCaughtUp(n *Node, before restoreState) {
	groups := slices.DeleteFunc(slices.Clone(before.Groups), func(id string) bool { return id == n.group.ID })
	if before.All {
		for _, g := range n.Groups() {
			groups = append(groups, g.ID)
		}
		for c := range n.store.Logged() { // the state may lag behind the log
			if c.Group != nil && !slices.Contains(groups, c.Group.ID) {
				groups = append(groups, c.Group.ID)
			}
		}
	}
	m.mu.Lock()
	if now := m.restore; now.Count == before.Count && !now.Diverged && slices.Equal(now.Groups, before.Groups) {
		m.restore, m.unsaved = restoreState{Groups: groups, Shared: now.Shared && len(groups) > 0, Count: now.Count}, true
	}
	m.mu.Unlock()
	m.restoreChanged.send()
	signal(m.due)
}

// awaitDivergence returns [ErrDiverged] when this host must discard its logs, or nil when ctx is done.
func (m *marks) awaitDivergence(ctx context.Context) error {
	select {
	case <-m.diverged:
		return ErrDiverged
	case <-ctx.Done():
		return nil
	}
}

// discardLogs empties the cluster's log, and makes this host begin those of the groups again. Rule "one log"
// forbids that only because of the lost votes, which Rule "restore" covers. The term goes too: one
// that this host has reached on its own would depose the holder.
func discardLogs(st *datadir.Store, id *datadir.Identity, stored *storedMarks) error {
	id.Begun, id.Granted, id.Established = nil, nil, nil
	if err := errors.Join(st.DiscardLog(), st.SetUint64([]byte(keyTerm), 0), st.SetIdentity(*id)); err != nil {
		return fmt.Errorf("discard the restored log: %w", err)
	}
	stored.Restore.Diverged = false
	return saveMarks(st, *stored)
}
