// Package fencer owns the fences of a host, for all its groups and for a pair's votes: whether one is due, the one call
// of the device, its proof, and the requests whose outcome is unknown. Its callers only say that they need proof.
//
// To fence a host is to switch it off, or to cut it off from its storage, so that its service counts as stopped. A
// device is the script or fence agent that does so. A request is one call of a device, and its horizon is the time for
// which it can still take effect. In a pair, a silence is the time since the two hosts' last contact.
package fencer

import (
	"context"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/wait"
)

// Device is one group's way to fence one host.
type Device struct {
	Key       string // equal for the groups that would make the same call; empty for a hook
	CutsPower bool   // its success is proof for all groups
	// Horizon is for how long after a request the device may still carry it out, even if its agent has ended.
	Horizon time.Duration
	// Off fences the host, and returns nil only if that is done.
	Off func(context.Context, dirty.Order) error
	// IsOff asks the device whether the host is off. It is nil for a hook, which cannot be asked.
	IsOff func(context.Context) (bool, error)
}

// Records takes the proofs. [dirty.Keeper] implements it.
type Records interface {
	// ExpectOff is called before the device. Its result writes the proof for the records as they were then.
	ExpectOff(id string) (record func(context.Context))
	// NoteOff keeps the proof for a pair's peer, which is valid until the next contact.
	NoteOff(dirty.Off)
	// IsOff reports whether there is such a proof for a host, and it is still valid.
	IsOff(id string) bool
	// IsClean reports whether this host's record is clean, and no write in flight can make it dirty.
	IsClean() bool
}

// Config holds the dependencies of a [Fencer]. All fields are required.
type Config struct {
	// Self identifies this host.
	Self func() dirty.Writer
	// Pair returns this host's view of its pair, whose Mode is "" in any other cluster.
	Pair func() pair.Status
	// Detect returns the failure detection time that is in effect.
	Detect func() time.Duration
	// File returns the configuration of all groups.
	File    func() *config.Config
	Records Records
	// Board stores the open requests, on this host's disk and in the cluster's log.
	Board fence.Board
	// Responds reports whether a member answers a call now.
	Responds func(ctx context.Context, id string) bool
	// Agent returns the device of any group that has a fence agent.
	Agent func(dirty.Identity) (_ Device, exists bool)
	Log   *zap.Logger
}

// Fencer fences for all groups of a host. It is safe for concurrent use.
type Fencer struct {
	Config
	// due wakes the loop of [Fencer.Feature].
	due wait.Signal
	// changes is the source of [Fencer.Changed].
	changes wait.Broadcast
	posting chan struct{} // semaphore: held while the own requests are written to the log

	mu      sync.Mutex
	targets map[string]*target // by ID
	// own has this host's open requests. Each change is passed to the board.
	own []request
	// firstSeen has the time at which this host first saw each of the other hosts' requests. Their durations count from
	// then, which can only make them last longer.
	firstSeen map[sighting]time.Time
	// calls counts the fences in progress.
	calls int
	// postponed refuses new fences during `vipd restart`. It is set only while calls is 0.
	postponed bool
	// network is the last argument of [Fencer.NoteNetwork].
	network Network
	// reason says for operators how the last proof for the peer came about.
	reason string
}

// New returns a fencer whose feature has yet to run.
func New(cfg Config) *Fencer {
	f := &Fencer{
		Config:  cfg,
		due:     wait.NewSignal(),
		posting: make(chan struct{}, 1),
		targets: make(map[string]*target),
	}
	f.inherit()
	return f
}

// Network is what a host of a pair knows of the clients' networks.
type Network struct {
	// CutOff says that this host has lost them, and so is probably the one that has failed.
	CutOff   bool
	Troubled time.Time // when it was last cut off or stalled
}

// NoteNetwork takes the present observations. It does not block.
func (f *Fencer) NoteNetwork(n Network) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.network = n
}

// PeerCase returns what this host knows about fencing its silent peer in the mode fence. It does not block.
func (f *Fencer) PeerCase(s pair.Status) Case {
	c := Case{Targeted: f.isTargeted(), Unmet: !s.Active}
	// Turns are needed only if the peer could want to fence too. The peer cannot fence if its daemon has ended, and has
	// no reason to if it has all votes and this host is clean.
	isUnopposed := s.Parted || (s.PeerIsWhole && f.Records.IsClean())
	if !isUnopposed {
		c.Contest = contestOf(s, f.Detect(), f.File())
	}
	began := time.Now().Add(-s.Silent)
	f.mu.Lock()
	defer f.mu.Unlock()
	c.CutOff = f.network.CutOff
	troubled := f.network.Troubled
	if t := f.targets[s.Peer.ID]; t != nil && t.contact == s.Contact {
		c.Device = t.failure
		if t.returned.After(troubled) {
			troubled = t.returned
		}
	}
	// This host or its path to the device has been down during the silence. The peer may have had the same outage, and
	// gets time to return from it.
	if troubled.After(began) {
		c.Outage = max(troubled.Sub(began), f.Detect())
		c.Recovered = time.Since(troubled)
	}
	return c
}

// isApart reports whether a host is this one's peer in the mode fence, and may not learn of a request.
func (f *Fencer) isApart(s pair.Status, id string) bool {
	return s.Mode == pair.Fence && s.Peer.ID == id && s.Silent >= f.Detect()/2
}

// isDue decides about a host that a group's leader needs proof for. The arguments are those of [Case].
func (f *Fencer) isDue(id string, outage, recovered time.Duration) bool {
	c := Case{Targeted: f.isTargeted(), Outage: outage, Recovered: recovered}
	if s := f.Pair(); f.isApart(s, id) {
		c = f.PeerCase(s)
	}
	return Decide(c) == Due
}

// Defers reports whether a silent host is not to be fenced yet, and asks its device meanwhile. It does not block.
func (f *Fencer) Defers(host dirty.Identity, outage, recovered time.Duration) bool {
	if f.isDue(host.ID, outage, recovered) {
		return false
	}
	f.Inquire(host)
	return true
}

// Postpone keeps this host from fencing until end is called. ok is false if a fence is in progress, whose agent would
// outlive the process.
func (f *Fencer) Postpone() (end func(), ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.postponed = f.calls == 0
	end = func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.postponed = false
	}
	return end, f.postponed
}

// Turn returns the silence after which this host could fence the peer of its pair, if that hung now. It is 0 if the
// host would wait for no turn. It does not block.
func (f *Fencer) Turn() time.Duration {
	s := f.Pair()
	if s.Mode != pair.Fence {
		return 0
	}
	s.Silent = 0
	if c := f.PeerCase(s).Contest; c != nil && !c.First {
		return c.Turn()
	}
	return 0
}
