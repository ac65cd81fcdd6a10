// Package fencer owns the fences of a host, for all its groups and for a pair's votes: whether one is due, the one call
// of the device, its proof, and the requests whose outcome is unknown. Its callers only say that they need proof.
package fencer

import (
	"context"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/pair"
	"github.com/vipd/vipd/internal/wait"
)

// Device is one group's way to fence one host.
type Device struct {
	Key       string // equal for the groups that would make the same call; empty for a hook
	CutsPower bool   // its success is proof for all groups
	Horizon   time.Duration
	Off       func(context.Context, dirty.Order) error
	IsOff     func(context.Context) (bool, error) // nil for a hook
}

// Records takes the proofs. [dirty.Keeper] implements it.
type Records interface {
	ExpectOff(id string) (record func(context.Context))
	NoteOff(dirty.Off)
	IsOff(id string) bool
	IsClean() bool
}

// Config holds the dependencies of a [Fencer]. All fields are required.
type Config struct {
	Self     func() dirty.Writer
	Pair     func() pair.Status
	Detect   func() time.Duration
	File     func() *config.Config
	Records  Records
	Board    fence.Board
	Responds func(ctx context.Context, id string) bool
	// Agent returns the device of any group that has a fence agent.
	Agent func(dirty.Identity) (_ Device, exists bool)
	Log   *zap.Logger
}

// Fencer is safe for concurrent use.
type Fencer struct {
	Config
	due     wait.Signal
	changes wait.Broadcast
	posting chan struct{} // semaphore: held while the own requests are written to the log

	mu        sync.Mutex
	targets   map[string]*target // by ID
	own       []request
	firstSeen map[sighting]time.Time // of the other hosts' requests
	calls     int                    // in progress
	postponed bool
	network   Network
	reason    string // see [Fencer.Proof]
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

// Postpone keeps this host from fencing until end is called. It returns false if a fence is in progress, whose agent
// would outlive the process.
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
