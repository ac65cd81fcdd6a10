package election

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/internal/rejoin"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/pair"
)

// The rules of a pair, see docs/design.md, model/pair.pml and mutants.go.
const (
	ruleGive     = "pair: give"
	ruleReceive  = "pair: receive"
	ruleMeet     = "pair: meet"
	ruleTakeOver = "pair: take over"
	ruleYield    = "pair: yield"
	ruleOutbid   = "pair: outbid"
	ruleMembers  = "pair: members"
	ruleLapse    = "pair: lapse"
	ruleOneLease = "pair: one lease"
	ruleRelease  = "pair: release"
	ruleCarry    = "pair: carry"
)

// pairing keeps this host's ledger, and implements [pair.Votes]. pairing_meet.go exchanges the ledger with the peer, and
// each group's [casting] votes by it. Its methods run on every host.
type pairing struct {
	host      *localHost
	started   lease.Instant
	timeOfDay func() time.Time
	boot      string
	ended     sync.Map      // the [pair.Log] of each group that has ended beside a silent peer, by ID
	rewinding chan struct{} // ends the node once the disk says that its logs must be rewound
	due       chan struct{} // asks [pairing.run] for an exchange
	talking   atomic.Int32  // the calls of [pairing.run] that have reached the peer, and wait for it

	writing lease.Mutex // held from a decision until it is stored
	mu      sync.Mutex  // orders the replacements of state
	state   atomic.Pointer[pairState]
}

// pairState is replaced, never modified.
type pairState struct {
	storedPair
	active bool   // see [pair.Status]
	nonce  string // changes whenever this host stops using its votes, see [pairReport]
	echo   string // the peer's
	sight  pair.Sight
	told   pair.Sight // the last one that has reached the peer

	heard    lease.Instant // the last exchange, in either direction
	theirs   pair.Ledger   // the peer's, from that exchange
	standing pair.Standing // the same
	consents bool          // the peer has sent that, and so knows Rule "consent"
	calling  lease.Instant // since when no own call has reached a peer that is heard; else 0
	mute     bool          // the peer has said that it cannot vote
	earlier  bool          // the peer runs a release without pairs
	whole    lease.Instant // when the last call was sent, if its answer had [pairReport.Whole]; else 0

	carried, peerCarried dirty.Record // see pairing_record.go
	parts, peerParts     bool         // see [pairReport]

	tookOver lease.Instant // when this process last did; 0 if never
	reason   string        // and why
	outbid   uint64        // see [pair.Standing]
	decided  lease.Instant // when this process last stored a takeover of either host; 0 if never
}

// storedPair has a key of its own, which earlier releases leave alone.
type storedPair struct {
	Ledger pair.Ledger              `json:"ledger"`
	Splits map[string]cluster.Split `json:"splits,omitempty"` // not in the history yet, by the ID of the group
	// Discard says that the logs have diverged from those of the ledger's takeover, until the next [Open] has repaired them.
	Discard bool     `json:"discard,omitempty"`
	Keep    []string `json:"keep,omitempty"` // with Discard: except those of these groups, by ID
	// Rewind has the last index to keep of each log that has diverged, by the ID of the group. Without it, and on
	// 0.6.0, Discard empties the logs.
	Rewind map[string]uint64 `json:"rewind,omitempty"`

	rewound bool // the node was opened for that
}

// kept returns the groups whose logs outlast the pending discard.
func (p storedPair) kept() []string {
	if !p.Discard {
		return nil
	}
	return p.Keep
}

func (p storedPair) with(l pair.Ledger) storedPair {
	p.Ledger = l
	return p
}

const keyPair = "vipd/pair"

// loadPair fails on a ledger that it cannot read, since a new one would claim votes that were given away.
func loadPair(st *datadir.Store) (p storedPair, err error) {
	b, err := st.Get([]byte(keyPair))
	if err == nil {
		err = json.Unmarshal(b, &p)
	}
	if err != nil && err.Error() != "not found" { // the text that Raft requires of a store
		return p, hint.New("data directory: read the votes of the pair: "+err.Error(), rejoin.Hint)
	}
	return p, nil
}

func savePair(st *datadir.Store, p storedPair) error {
	b, err := json.Marshal(p)
	if err == nil {
		err = st.Set([]byte(keyPair), b)
	}
	if err != nil {
		return fmt.Errorf("store the votes of the pair: %w", err)
	}
	return nil
}

func newPairing(h *localHost, stored storedPair, cfg Config) *pairing {
	p := &pairing{host: h, started: cfg.Now(), timeOfDay: cfg.TimeOfDay, boot: cfg.Boot, due: make(chan struct{}, 1), rewinding: make(chan struct{}, 1)}
	if p.timeOfDay == nil {
		p.timeOfDay = time.Now
	}
	p.state.Store(&pairState{storedPair: stored, nonce: datadir.NewID(), active: cfg.Resume != nil && cfg.Resume.Paired})
	return p
}

// Pair returns this host's part in its pair.
func (n *Node) Pair() pair.Votes { return n.host.pairing }

// update replaces the state in memory.
func (p *pairing) update(change func(*pairState)) {
	p.mu.Lock()
	next := *p.state.Load()
	change(&next)
	p.state.Store(&next)
	p.mu.Unlock()
}

// store writes to the disk, and only then updates the state. The caller must hold p.writing.
func (p *pairing) store(stored storedPair, change func(*pairState)) error {
	if err := savePair(p.host.cluster.data, stored); err != nil {
		return err
	}
	p.update(func(s *pairState) {
		s.storedPair = stored
		change(s)
	})
	p.announce()
	return nil
}

// announce wakes all that wait for a vote.
func (p *pairing) announce() {
	for _, g := range p.host.logs() {
		g.changed.send()
	}
}

// current returns the state, and whether its ledger is that of the cluster's present voters.
func (p *pairing) current() (*pairState, bool) {
	s := p.state.Load()
	voters, _ := pair.New(p.host.cluster.view.Voters())
	return s, s.Ledger.SamePair(voters)
}

// begin starts a ledger if the cluster's voters are a new pair. The caller must hold p.writing.
func (p *pairing) begin() error {
	first, isPair := pair.New(p.host.cluster.view.Voters())
	if !isPair || p.state.Load().Ledger.SamePair(first) || !slices.Contains(first.Hosts[:], string(p.host.cluster.self)) {
		return nil
	}
	return p.store(storedPair{Ledger: first}, func(s *pairState) {
		*s = pairState{storedPair: s.storedPair, nonce: s.nonce, sight: s.sight, carried: s.carried, heard: p.host.cluster.now()}
	})
}

// peer returns the other host of a ledger.
func (p *pairing) peer(l pair.Ledger) raft.ServerID {
	return raft.ServerID(l.Other(string(p.host.cluster.self)))
}

// position returns the last entry of the log.
func (m *raftGroup) position() (p pair.Position) {
	p.Index, p.Term = m.view.LastEntry()
	return p
}
