package restore

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/internal/wait"
)

// This file lets a host find out that its data directory was restored from a backup (Rule "restore",
// test/model/restore.pml). The host cannot tell from its own disk, so its peers remember for it.
//
// A mark names a state of the disk. A host makes a new mark about a second after any of its logs has advanced, or later
// on a slow disk. The host stores the mark, and then sends it to its peers, which store it too. A host's lineage is the
// list of the marks that its disk has had. If a peer shows the host a mark that is not in the lineage, the disk has
// gone back in time.
//
// The marks are also in the greeting, the first message of each connection. A connection carries no Raft request while
// either host lacks the mark that the other has for it.

// The peer calls of this package. Paths and bodies are the wire format.
//
//nolint:gochecknoglobals // never changed
var (
	apiMarks = rpc.Endpoint[markCall, MarkReport]{Path: "/marks", Callers: rpc.Certified, Timeout: rpc.RetryTimeout, SurvivesElection: true}
)

// Marks keeps this host's lineage and the last mark of each peer. The server of each connection shows both to the
// client, so no vote passes between a restored host and a peer that knows better.
type Marks struct {
	host   *group.Host
	client *rpc.Peers // of the default group; nil until Connect, like pair
	pair   pairGreeter
	run    string      // random; identifies this process in the marks that it makes
	due    wait.Signal // wakes [Marks.Keep]

	// mu guards the fields down to suspect. It is never held during I/O.
	mu sync.Mutex
	// own is this host's lineage as on the disk. A peer that saw a mark before it was stored would take the next crash
	// for a restore.
	own datadir.Lineage
	// peers has the newest mark of each peer that this host has seen.
	peers map[raft.ServerID]datadir.Mark
	// lost is a peer's mark for this host that has revealed a restore, until that is on the disk; else zero.
	lost datadir.Mark
	// restore says which logs have not caught up. It takes effect before it is stored.
	restore group.RestoreState
	// unsaved says that peers or restore have changed since the last write.
	unsaved bool
	// contacts says which peers are due a call.
	contacts map[raft.ServerID]markContact
	// behind has the IDs of the named groups in which each peer has last said that it has not caught up.
	behind map[raft.ServerID][]string
	// suspect has, by the ID of the group, the last term whose leader has turned out to be restored.
	suspect map[string]uint64

	restoreChanged wait.Broadcast // sent after each change of restore
	diverged       chan struct{}  // closed once the disk says that the logs must be discarded
}

// pairGreeter is this host's part in a pair, which adds to the greeting of each connection.
type pairGreeter interface {
	// Greeting returns what this host says about its pair; the zero value outside one.
	Greeting() PairGreeting
	// CheckGreeting returns an error if the two hosts must not exchange Raft's messages.
	CheckGreeting(theirs PairGreeting) error
}

// markContact is the state of the exchanges with one peer.
type markContact struct {
	sent  datadir.Mark  // this host's last mark that has reached the peer
	retry lease.Instant // no attempt before then, unless it is urgent
	// urgent asks for a call even without a new mark, and busy says that one is in flight.
	urgent, busy bool
}

// StoredMarks is the part of [Marks] that survives a restart. It is written in one piece, so the lineage accepts a lost
// mark only together with the restrictions for that restore.
type StoredMarks struct {
	Own     datadir.Lineage                `json:"own"`
	Peers   map[raft.ServerID]datadir.Mark `json:"peers,omitempty"`
	Restore group.RestoreState             `json:"restore,omitzero"`
}

// KeyMarks is the key of [StoredMarks] on this host's disk.
const KeyMarks = "vipd/marks"

// MarkReport is what a host tells a peer. The greeting of a connection has no Logs.
type MarkReport struct {
	Own   datadir.Lineage       `json:"own"`            // the sender's
	Yours datadir.Mark          `json:"yours"`          // the recipient's last mark that the sender has
	Logs  map[string]logSummary `json:"logs,omitempty"` // by the ID of the group
	Pair  PairGreeting          `json:"pair,omitzero"`  // only in a greeting
	// Behind has the IDs of the named groups in which the host has not caught up. A greeting has none.
	Behind []string `json:"behind,omitempty"`
	// Run identifies the sender's process, as its marks do. A greeting has none.
	Run string `json:"run,omitempty"`
}

// showsRestoreSince reports whether the sender's disk has gone back to before one of its marks. Calls and answers travel
// on different connections, so a report from the process that has made the mark may simply have been overtaken.
func (r MarkReport) showsRestoreSince(mark datadir.Mark) bool {
	return !r.Own.Has(mark) && r.Run != mark.Run
}

// PairGreeting is a pair's part of the greeting. The hosts of a pair exchange no Raft request while they disagree on
// it.
type PairGreeting struct {
	Voter    string        `json:"voter"`             // the member ID of the casting vote, which identifies the pair
	Takeover pair.Takeover `json:"takeover"`          // the last one that the host has stored
	Discard  bool          `json:"discard,omitempty"` // the host has yet to remove the entries that it has logged alone
}

// markCall names its recipient, because another member may have taken over the address.
type markCall struct {
	To     raft.ServerID `json:"to"`
	Report MarkReport    `json:"report"`
}

const (
	markInterval      = time.Second // how often a host looks for progress
	markRetryInterval = 5 * time.Second
	maxYield          = 8 * time.Second // longer than an election with flushes of 600 ms
	restFactor        = 4               // the marks take a fifth of the disk's time at most
	yieldPoll         = 20 * time.Millisecond
)

// LoadMarks treats marks that it cannot read as missing. The peers then report a restore.
func LoadMarks(st *datadir.Store) (m StoredMarks) {
	if b, err := st.Get([]byte(KeyMarks)); err != nil || json.Unmarshal(b, &m) != nil {
		return StoredMarks{}
	}
	return m
}

// SaveMarks writes marks to the disk.
func SaveMarks(st *datadir.Store, m StoredMarks) error {
	b, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return st.Set([]byte(KeyMarks), b)
}

// NewMarks returns the marks of a host as they are on its disk. The caller must call [Marks.Connect] before the port
// opens.
func NewMarks(h *group.Host, stored StoredMarks) *Marks {
	m := &Marks{
		host: h, run: datadir.NewID(), due: wait.NewSignal(), diverged: make(chan struct{}),
		own: stored.Own, peers: make(map[raft.ServerID]datadir.Mark), restore: stored.Restore, contacts: make(map[raft.ServerID]markContact),
		behind: make(map[raft.ServerID][]string), suspect: make(map[string]uint64),
	}
	maps.Copy(m.peers, stored.Peers)
	return m
}

// Connect gives the marks the parts that are built after them. Call it before the port opens.
func (m *Marks) Connect(client *rpc.Peers, pair pairGreeter) {
	m.client = client
	m.pair = pair
}

// Route registers the peer call with which hosts exchange their marks.
func (m *Marks) Route(r *rpc.Router) { apiMarks.Handle(r, m.answer) }

// Keep renews this host's mark after progress in any log, stores it, and then tells the peers, until ctx is done. It
// may block on a hung disk.
func (m *Marks) Keep(ctx context.Context) {
	var calls sync.WaitGroup
	defer calls.Wait()
	var marked uint64
	var restUntil time.Time
	for next := m.host.Cluster.Now().Add(markInterval); ; {
		select {
		case <-m.due:
		case <-time.After(wait.Coalesced(markInterval)):
		case <-ctx.Done():
			return
		}
		m.yieldToLogs(ctx, restUntil)
		// The progress is read before the write, so that an entry that arrives during the write causes another mark.
		progress := m.progress()
		now := m.host.Cluster.Now()
		renew := progress != marked && now >= next && m.host.Cluster.IsMember()
		err := m.save(renew)
		took := m.host.Cluster.Now().Sub(now)
		if err != nil {
			m.host.Cluster.Log.Debug("cannot store the marks", zap.Error(err))
		} else if renew {
			marked = progress
			next = now.Add(markInterval / 2)
		}
		// The peers are called after the write, since only a stored mark becomes this host's own.
		for _, peer := range m.duePeers(now) {
			calls.Go(func() { m.sendMark(ctx, peer) })
		}
		// Each entry causes a mark on every host, and each mark a write on the others. A slow disk would do little
		// else.
		restUntil = time.Now().Add(min(restFactor*took, maxYield))
	}
}

// yieldToLogs waits until restUntil, and then while the file of the marks is being written, for at most maxYield in
// all. The writes of an election follow each other with hardly a gap, and on a slow disk each mark in between would
// lengthen the outage. A restore that has been detected does not wait.
func (m *Marks) yieldToLogs(ctx context.Context, restUntil time.Time) {
	ctx, cancel := context.WithTimeout(ctx, maxYield)
	defer cancel()
	mustYield := func() bool {
		speed := m.host.Cluster.Data.Speed()
		isWritten := !speed.Stalled.IsZero() || time.Since(speed.Last) < speed.Slowest/4
		return (isWritten || time.Now().Before(restUntil)) && !m.RestoreState().Pending()
	}
	for mustYield() {
		if !wait.Sleep(ctx, yieldPoll) {
			return
		}
	}
}

// progress changes whenever a log grows or enters a term.
func (m *Marks) progress() (sum uint64) {
	for _, g := range m.host.Logs() {
		sum += g.Raft.CurrentTerm() + g.Raft.LastIndex()
	}
	return sum
}

// save writes what has changed. Peers must not see a mark before it is on disk.
func (m *Marks) save(renew bool) error {
	n := m.host.Cluster
	m.mu.Lock()
	// The marks of removed members go. A host without a log knows no members, and must keep all.
	if len(m.peers) > len(n.View.Configuration().Servers) && n.IsMember() {
		maps.DeleteFunc(m.peers, func(id raft.ServerID, _ datadir.Mark) bool { return !n.InConfiguration(id) })
	}
	next := StoredMarks{m.own, maps.Clone(m.peers), m.restore}
	lost := m.lost
	unsaved := m.unsaved
	// The flag is cleared before the write, so that a change during the write sets it again.
	m.unsaved = false
	m.mu.Unlock()
	switch {
	// The new lineage includes the lost mark, so connections are accepted again. The restrictions take over.
	case lost != datadir.Mark{}:
		next.Own = next.Own.After(lost).Renewed(m.run)
	case renew:
		next.Own = next.Own.Renewed(m.run)
	case !unsaved:
		return nil
	}
	err := SaveMarks(n.Data, next)
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil {
		m.unsaved = true
		return err
	}
	m.own = next.Own
	if lost != (datadir.Mark{}) {
		m.lost = datadir.Mark{}
	}
	select {
	case <-m.diverged:
	default:
		// Only now may the node end: its next start reads from the disk which logs to discard.
		if next.Restore.Discards() {
			close(m.diverged)
		}
	}
	return nil
}

// duePeers returns the peers to call now, and marks them as busy.
func (m *Marks) duePeers(now lease.Instant) (peers []raft.Server) {
	n := m.host.Cluster
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range n.View.Configuration().Servers {
		c := m.contacts[s.ID]
		if s.ID == n.Self || lease.IsStored(s.ID) || c.busy {
			continue
		}
		if c.urgent || (c.sent != m.own.Last() && now >= c.retry) {
			m.contacts[s.ID] = markContact{sent: c.sent, retry: now.Add(markRetryInterval), busy: true}
			peers = append(peers, s)
		}
	}
	return peers
}

// resendToAll makes this host send its report to all peers. The caller must hold m.mu.
func (m *Marks) resendToAll() {
	for _, s := range m.host.Cluster.View.Configuration().Servers {
		c := m.contacts[s.ID]
		c.urgent = true
		m.contacts[s.ID] = c
	}
}

// sendMark sends this host's mark to a peer.
func (m *Marks) sendMark(ctx context.Context, peer raft.Server) {
	// The mark is read before the call. A newer one that is stored meanwhile must not count as sent.
	mark := m.report(peer.ID).Own.Last()
	_, err := m.Exchange(ctx, peer)
	m.mu.Lock()
	defer m.mu.Unlock()
	c := m.contacts[peer.ID]
	c.busy = false
	if err == nil {
		c.sent = mark
		c.retry = 0
	}
	m.contacts[peer.ID] = c
}

// Exchange swaps reports with a peer, and returns the peer's.
func (m *Marks) Exchange(ctx context.Context, peer raft.Server) (MarkReport, error) {
	theirs, err := apiMarks.Call(ctx, m.client, string(peer.Address), markCall{peer.ID, m.FullReport(peer.ID)})
	if err == nil {
		m.Learn(peer.ID, theirs)
	}
	return theirs, err
}

// answer serves [Marks.Exchange], also for a caller that a restored leader does not know yet.
func (m *Marks) answer(ctx context.Context, call markCall) (MarkReport, error) {
	from := rpc.CallerOf(ctx)
	n := m.host.Cluster
	id := raft.ServerID(from.ID)
	switch {
	case call.To != n.Self:
		return MarkReport{}, rpc.ErrUnexpectedPeer
	case from.Joins && !n.InConfiguration(id):
		return MarkReport{}, rpc.ErrNoMember
	}
	// The report is checked first, so that the answer already shows a restore that the caller has revealed.
	m.Learn(id, call.Report)
	return m.FullReport(id), nil
}

// FullReport adds to a report what a greeting has no room for.
func (m *Marks) FullReport(to raft.ServerID) MarkReport {
	r := m.report(to)
	r.Logs = m.summarizeLogs()
	r.Behind = m.RestoreState().Groups
	r.Run = m.run
	return r
}

// IsBehind reports whether a member has last said that it has not caught up in a group.
func (m *Marks) IsBehind(member raft.ServerID, g cluster.GroupInfo) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if member == m.host.Cluster.Self {
		return slices.Contains(m.restore.Groups, g.ID)
	}
	return slices.Contains(m.behind[member], g.ID)
}

// HadRestoredLeader reports whether this host has revealed a restore to the leader of a term. Its own log may have
// another tenure in that term.
func (m *Marks) HadRestoredLeader(g cluster.GroupInfo, term uint64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.suspect[g.ID] == term
}

// report returns the lineage and the mark that this host shows to a peer.
func (m *Marks) report(to raft.ServerID) MarkReport {
	m.mu.Lock()
	defer m.mu.Unlock()
	return MarkReport{Own: m.own, Yours: m.peers[to]}
}

// Learn checks this host's lineage, and stores the peer's mark. A restored peer's old mark stays until that
// peer has recorded the restore.
func (m *Marks) Learn(peer raft.ServerID, theirs MarkReport) {
	m.mu.Lock()
	m.behind[peer] = theirs.Behind
	for group, log := range theirs.Logs {
		if log.Leads && theirs.showsRestoreSince(m.peers[peer]) {
			m.suspect[group] = log.Term
		}
	}
	restored := !m.own.Has(theirs.Yours) && !group.LeftOut(ruleRestore)
	if last := theirs.Own.Last(); theirs.Own.Has(m.peers[peer]) && m.peers[peer] != last {
		m.peers[peer] = last
		m.unsaved = true
		m.due.Send()
	}
	m.mu.Unlock()
	if restored {
		m.noteRestored(theirs)
	}
}

// Greeting returns this host's part of the welcome message for a client.
func (m *Marks) Greeting(client trust.Peer) string {
	if client.ID == "" {
		return ""
	}
	r := m.report(raft.ServerID(client.ID))
	r.Pair = m.pair.Greeting()
	b, _ := json.Marshal(r) // has only strings and numbers
	return string(b)
}

var errRestoreUnsettled = errors.New("one of the two hosts was restored from a backup and has not recorded that yet")

// CheckGreeting returns an error if either end of a new connection lacks the mark that the other has for
// it, and then has the two exchange their reports.
func (m *Marks) CheckGreeting(server trust.Peer, greeting string) error {
	var theirs MarkReport
	if json.Unmarshal([]byte(greeting), &theirs) != nil || group.LeftOut(ruleRestore) {
		return nil
	}
	if err := m.pair.CheckGreeting(theirs.Pair); err != nil {
		return err
	}
	id := raft.ServerID(server.ID)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.own.Has(theirs.Yours) && theirs.Own.Has(m.peers[id]) {
		return nil
	}
	if c := m.contacts[id]; !c.busy {
		c.urgent = true
		m.contacts[id] = c
		m.due.Send()
	}
	return errRestoreUnsettled
}
