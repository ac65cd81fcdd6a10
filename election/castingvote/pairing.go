package castingvote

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
	"github.com/vipd/vipd/election/group"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/restore"
	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// This file has a host's state in a pair, and stores it. A pair is two hosts without a witness. Its terms are:
//
//   - The casting vote is the third voter of each group. It has no process and no log, and agrees with the one host
//     that keeps it, which so has a quorum alone.
//   - The ledger says which host keeps each group's vote. Each host stores a copy, and they exchange and merge them.
//   - In a takeover, a host takes all votes without its peer. The peer yields when it learns of that: it adopts the
//     winner's ledger, and removes the log entries that the winner lacks.
//   - A host is active once it has met its peer or taken over since its start. Only then does it use its votes, since
//     its ledger may be older than a takeover by the peer.
//
// The two hosts must never use one vote at the same time. So a host stops using a vote before it stores the change, and
// stores a change before it acts on it or tells its peer. test/model/pair.pml checks these rules.

// The names of the rules in docs/design.md. A mutation test disables one at a time through [group.LeftOut], which is
// always false in production.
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

// Pairing keeps this host's ledger, and implements [pair.Votes] for the daemon. meet.go exchanges the ledger with the
// peer, and each group's [Casting] votes by it. Every host has one, which does nothing outside a pair.
type Pairing struct {
	host        *group.Host
	marks       *restore.Marks  // tell whether this host was restored from a backup
	clusterVote *Casting        // that of the default group
	namedVotes  sync.Map        // the *Casting of each named group that runs, by its *group.Group
	port        *peerport.Port  // its connections are closed after a takeover
	records     recordSource    // where a service may run; this host's record must survive a yield
	background  *sync.WaitGroup // for goroutines that may hang with the disk

	// started is when this process started. The peer's silence counts from then at the earliest.
	started lease.Instant
	// timeOfDay gives a takeover a term above those that the peer has reached alone. Safety does not depend on it.
	timeOfDay func() time.Time
	// boot identifies the present boot of this host, and may be empty.
	boot string
	// ended has the [pair.Log] of each group that has ended while the peer was silent, by ID. The last report of the
	// daemon can then still give its vote away.
	ended     sync.Map
	rewinding wait.Signal  // ends the node once the disk says that its logs must be rewound
	due       wait.Signal  // asks [Pairing.Run] for an exchange
	talking   atomic.Int32 // the calls of [Pairing.Run] that have reached the peer, and wait for it

	// writing is held from a decision about the ledger until it is stored, so that no decision rests on a ledger that
	// another is replacing. It stays locked while the disk hangs, so nothing on the path of a lease may take it.
	writing lease.Mutex
	// mu orders the replacements of state, and is never held during I/O.
	mu lease.Mutex
	// state is read without a lock, and is never nil.
	state atomic.Pointer[pairState]
}

// pairState is what this host knows about its pair at one moment. It is replaced, never modified.
type pairState struct {
	// Stored is the part that is on the disk.
	Stored
	// active says that this host may use the votes that its ledger gives it. It is false after each start except
	// `vipd restart`, until the host has met its peer or taken over.
	active bool
	// suspended says that this host was active until [Pairing.Suspend], and has not been deactivated for another cause
	// since. It means nothing while the host is active.
	suspended bool
	// nonce is random, and changes whenever this host stops being active. A report that repeats it was made after that,
	// and so cannot hide an earlier takeover by the peer.
	nonce string
	// echo is the peer's last nonce, which this host repeats in its reports.
	echo string
	// sight is what the daemon has last seen on the networks of the VIPs, for the peer's decisions.
	sight pair.Sight
	// told is the last sight that is known to have reached the peer.
	told pair.Sight

	// heard is the time of the last exchange of reports, in either direction, or else of the start of a new ledger. It
	// is 0 if this process has seen neither.
	heard lease.Instant
	// seen is when the peer last called or answered, even if a write kept its report from being read.
	seen lease.Instant
	// theirs is the peer's ledger from that exchange.
	theirs pair.Ledger
	// standing is what the peer has said there about its service: which groups it holds, and for how long.
	standing pair.Standing
	// consents says that the peer can take part in Rule "consent": it has reported, and its disk does not hang.
	consents bool
	// calling is since when this host's calls have not reached the peer, although the peer is heard; else 0. It reveals
	// a network that passes calls in one direction only.
	calling lease.Instant
	// mute says that the peer cannot vote because its disk hangs. Its acknowledgements then do not count as contact.
	mute bool
	// whole is the send time of the last call, if the peer has answered that it has no reason to fence this host;
	// else 0.
	whole lease.Instant

	// carried and peerCarried say what may run on each host, in case the log has lost that in a yield or the peer lacks
	// it. Their Number is 0 if there is no such record.
	carried, peerCarried dirty.Record
	// parts and peerParts say that the daemon of this host, or that of the peer, is stopping and has made its last
	// report.
	parts, peerParts bool

	// tookOver is when this process last took over; 0 if never.
	tookOver lease.Instant
	// reason says why it did, for the history.
	reason string
	// outbid is the term of the peer's last takeover that this host has overruled with one of its own; 0 if none.
	outbid uint64
	// decided is when this process last stored a takeover of either host; 0 if never.
	decided lease.Instant
}

// Stored is the state of the pair on this host's disk. It
// is written in one piece, so a host cannot adopt the winner's ledger and forget to repair its logs.
type Stored struct {
	// Ledger says which host keeps each vote. It is the zero value until this host has been in a pair.
	Ledger pair.Ledger `json:"ledger"`
	// Splits says what this host has lost in a yield, by the ID of the group, until that group's history has it.
	Splits map[string]cluster.Split `json:"splits,omitempty"`
	// Discard says that the logs have entries that the winner of the ledger's takeover lacks. The host takes no part in
	// Raft until the node has been opened again and has repaired them.
	Discard bool `json:"discard,omitempty"`
	// Keep has the IDs of the groups whose logs a discard must spare, because the winner could not send them again.
	Keep []string `json:"keep,omitempty"`
	// Rewind has the last index to keep of each log that has diverged, by the ID of the group. Without it,
	// Discard empties the logs.
	Rewind map[string]uint64 `json:"rewind,omitempty"`
}

// Kept returns the groups whose logs outlast the pending discard.
func (p Stored) Kept() []string {
	if !p.Discard {
		return nil
	}
	return p.Keep
}

// with returns a copy with another ledger.
func (p Stored) with(l pair.Ledger) Stored {
	p.Ledger = l
	return p
}

// KeyPair is the key of [Stored] on this host's disk.
const KeyPair = "vipd/pair"

// Load reads the state of the pair, which is the zero value on a host that has never been in one. It fails on a ledger
// that it cannot read, since a new one would claim votes that were given away.
func Load(st *datadir.Store) (p Stored, err error) {
	b, err := st.Get([]byte(KeyPair))
	if err == nil {
		err = json.Unmarshal(b, &p)
	}
	if err != nil && err.Error() != "not found" { // the text that Raft requires of a store
		return p, hint.New("data directory: read the votes of the pair: "+err.Error(), cluster.RejoinHint)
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

// Connect gives p the parts that are built after it, and reads the record that this host carries and that of its
// removal. clusterVote is the default group's vote, and background takes the goroutines that may hang with the disk.
func (p *Pairing) Connect(clusterVote *Casting, port *peerport.Port, records recordSource, background *sync.WaitGroup) {
	p.clusterVote = clusterVote
	p.port = port
	p.records = records
	p.background = background
	p.update(func(s *pairState) { s.carried = loadCarried(p.host.Cluster.Data) })
	if isRemovalStored(p.host.Cluster.Data) {
		p.host.NoteRemoved()
	}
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

// update replaces the state in memory.
func (p *Pairing) update(change func(*pairState)) {
	p.mu.Lock()
	next := *p.state.Load()
	change(&next)
	p.state.Store(&next)
	p.mu.Unlock()
}

// store writes stored to the disk, and only then puts it into the state, together with change. The caller must hold
// p.writing.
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

// begin starts a ledger if the cluster's voters are a new pair. Both hosts derive the same one from the voters. The
// host is not active in the new pair, and forgets what it knew of the old one. reported is the ledger of the peer's
// call, if there is one. The caller must hold p.writing.
func (p *Pairing) begin(reported pair.Ledger) error {
	first, isPair := pair.New(p.host.Cluster.View.Voters())
	if !isPair || p.state.Load().Ledger.SamePair(first) || !slices.Contains(first.Hosts[:], string(p.host.Cluster.Self)) {
		return nil
	}
	// A log that catches up passes through the earlier pairs. With the ledger of one of those, this host could not meet
	// its peer, which may need that to send the rest.
	if p.host.Cluster.Restored() && p.state.Load().Ledger.Voter != "" && !reported.SamePair(first) {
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
