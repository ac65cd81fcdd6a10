package pairing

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
	"github.com/vipd/vipd/election/internal/diagnose"
	"github.com/vipd/vipd/election/internal/group"
	"github.com/vipd/vipd/election/internal/restore"
	"github.com/vipd/vipd/election/internal/rpc"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/link"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/pair"
	"github.com/vipd/vipd/internal/wait"
)

// The rules of a pair, see docs/design.md, model/pair.pml and [group.LeftOut].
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

// Pairing keeps this host's ledger, and implements [pair.Votes]. meet.go exchanges the ledger with the peer, and
// each group's [Casting] votes by it. Its methods run on every host.
type Pairing struct {
	host        *group.Host
	marks       *restore.Marks
	clusterVote *Casting // that of the default group
	namedVotes  sync.Map // the *casting of each named group that runs, by its *raftGroup
	port        *link.Port
	records     recordSource
	background  *sync.WaitGroup // for goroutines that may hang with the disk

	started   lease.Instant
	timeOfDay func() time.Time
	boot      string
	ended     sync.Map     // the [pair.Log] of each group that has ended beside a silent peer, by ID
	rewinding wait.Signal  // ends the node once the disk says that its logs must be rewound
	due       wait.Signal  // asks [Pairing.Run] for an exchange
	talking   atomic.Int32 // the calls of [Pairing.Run] that have reached the peer, and wait for it

	writing lease.Mutex // held from a decision until it is stored
	mu      lease.Mutex // orders the replacements of state
	state   atomic.Pointer[pairState]
}

// pairState is replaced, never modified.
type pairState struct {
	Stored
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

	carried, peerCarried dirty.Record // see record.go
	parts, peerParts     bool         // see [pairReport]

	tookOver lease.Instant // when this process last did; 0 if never
	reason   string        // and why
	outbid   uint64        // see [pair.Standing]
	decided  lease.Instant // when this process last stored a takeover of either host; 0 if never
}

// Stored has a key of its own, which earlier releases leave alone.
type Stored struct {
	Ledger pair.Ledger              `json:"ledger"`
	Splits map[string]cluster.Split `json:"splits,omitempty"` // not in the history yet, by the ID of the group
	// Discard says that the logs have diverged from those of the ledger's takeover, until the next [election.Open] has repaired them.
	Discard bool     `json:"discard,omitempty"`
	Keep    []string `json:"keep,omitempty"` // with Discard: except those of these groups, by ID
	// Rewind has the last index to keep of each log that has diverged, by the ID of the group. Without it, and on
	// 0.6.0, Discard empties the logs.
	Rewind map[string]uint64 `json:"rewind,omitempty"`

	rewound bool // the node was opened for that
}

// Kept returns the groups whose logs outlast the pending discard.
func (p Stored) Kept() []string {
	if !p.Discard {
		return nil
	}
	return p.Keep
}

func (p Stored) with(l pair.Ledger) Stored {
	p.Ledger = l
	return p
}

// KeyPair is the key of [Stored] on this host's disk.
const KeyPair = "vipd/pair"

// Load fails on a ledger that it cannot read, since a new one would claim votes that were given away.
func Load(st *datadir.Store) (p Stored, err error) {
	b, err := st.Get([]byte(KeyPair))
	if err == nil {
		err = json.Unmarshal(b, &p)
	}
	if err != nil && err.Error() != "not found" { // the text that Raft requires of a store
		return p, hint.New("data directory: read the votes of the pair: "+err.Error(), diagnose.RejoinHint)
	}
	return p, nil
}

// Save writes the state of the pair to the disk.
func Save(st *datadir.Store, p Stored) error {
	b, err := json.Marshal(p)
	if err == nil {
		err = st.Set([]byte(KeyPair), b)
	}
	if err != nil {
		return fmt.Errorf("store the votes of the pair: %w", err)
	}
	return nil
}

// recordSource is the cluster's record of the hosts on which a service may run.
type recordSource interface {
	// Records returns the newest record of each host.
	Records() []dirty.Record
}

// New returns this host's part in a pair, as it is on disk.
// The caller must call [Pairing.Connect] before the default group starts.
func New(h *group.Host, marks *restore.Marks, stored Stored, cfg Config) *Pairing {
	p := &Pairing{
		host:      h,
		marks:     marks,
		started:   cfg.Started,
		timeOfDay: cfg.TimeOfDay,
		boot:      cfg.Boot,
		due:       wait.NewSignal(),
		rewinding: wait.NewSignal(),
	}
	if p.timeOfDay == nil {
		p.timeOfDay = time.Now
	}
	p.state.Store(&pairState{Stored: stored, nonce: datadir.NewID(), active: cfg.Active})
	return p
}

// Config describes the process in which a [Pairing] runs.
type Config struct {
	Started   lease.Instant    // when the process started
	TimeOfDay func() time.Time // the clock from which a takeover takes its term; nil means [time.Now]
	Boot      string           // identifies the present boot of this host; may be empty
	Active    bool             // the process that this one has replaced could use its votes
}

// Connect gives p the parts that are built after it, and reads the record that this host carries. clusterVote is the
// default group's vote, and background takes the goroutines that may hang with the disk.
func (p *Pairing) Connect(clusterVote *Casting, port *link.Port, records recordSource, background *sync.WaitGroup) {
	p.clusterVote = clusterVote
	p.port = port
	p.records = records
	p.background = background
	p.update(func(s *pairState) { s.carried = loadCarried(p.host.Cluster.Data) })
}

// Route registers the peer call with which the two hosts exchange their ledgers.
func (p *Pairing) Route(r *rpc.Router) { apiPair.Handle(r, p.answer) }

// AddVote registers the vote of a named group. Call it before the host lists the group as running.
func (p *Pairing) AddVote(c *Casting) { p.namedVotes.Store(c.group, c) }

// RemoveVote undoes [Pairing.AddVote]. Call it after the host has stopped listing the group.
func (p *Pairing) RemoveVote(g *group.Group) { p.namedVotes.Delete(g) }

// votes returns the votes of the named groups that are running, and then that of the default group.
func (p *Pairing) votes() []*Casting {
	named := p.host.Groups.All()
	votes := make([]*Casting, 0, len(named)+1)
	for _, g := range named {
		if c, running := p.namedVotes.Load(g); running {
			votes = append(votes, c.(*Casting))
		}
	}
	return append(votes, p.clusterVote)
}

// IsActive reports whether this host may use the votes that it keeps.
func (p *Pairing) IsActive() bool { return p.state.Load().active }

// Ledger returns which host keeps each vote, as far as this host knows.
func (p *Pairing) Ledger() pair.Ledger { return p.state.Load().Ledger }

// WasRewound reports whether the cluster's log has lost entries at this start.
func (p *Pairing) WasRewound() bool { return p.state.Load().rewound }

// update replaces the state in memory.
func (p *Pairing) update(change func(*pairState)) {
	p.mu.Lock()
	next := *p.state.Load()
	change(&next)
	p.state.Store(&next)
	p.mu.Unlock()
}

// store writes to the disk, and only then updates the state. The caller must hold p.writing.
func (p *Pairing) store(stored Stored, change func(*pairState)) error {
	if err := Save(p.host.Cluster.Data, stored); err != nil {
		return err
	}
	p.update(func(s *pairState) {
		s.Stored = stored
		change(s)
	})
	p.announce()
	return nil
}

// announce wakes all that wait for a vote.
func (p *Pairing) announce() {
	for _, g := range p.host.Logs() {
		g.Changed.Send()
	}
}

// current returns the state, and whether its ledger is that of the cluster's present voters.
func (p *Pairing) current() (*pairState, bool) {
	s := p.state.Load()
	voters, _ := pair.New(p.host.Cluster.View.Voters())
	return s, s.Ledger.SamePair(voters)
}

// begin starts a ledger if the cluster's voters are a new pair. The caller must hold p.writing.
func (p *Pairing) begin() error {
	first, isPair := pair.New(p.host.Cluster.View.Voters())
	if !isPair || p.state.Load().Ledger.SamePair(first) || !slices.Contains(first.Hosts[:], string(p.host.Cluster.Self)) {
		return nil
	}
	return p.store(Stored{Ledger: first}, func(s *pairState) {
		*s = pairState{Stored: s.Stored, nonce: s.nonce, sight: s.sight, carried: s.carried, heard: p.host.Cluster.Now()}
	})
}

// peer returns the other host of a ledger.
func (p *Pairing) peer(l pair.Ledger) raft.ServerID {
	return raft.ServerID(l.Other(string(p.host.Cluster.Self)))
}
