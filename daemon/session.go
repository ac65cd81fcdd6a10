package daemon

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/azure"

	"go.uber.org/zap"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/beat"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/link"
	"github.com/vipd/vipd/events"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/store"
	"github.com/vipd/vipd/trust"
	"github.com/vipd/vipd/vip"
)

// Config is what a [Session] works with. Everything outside the process is a field, so that a
// simulation can replace it. All fields are required, unless their comment says otherwise.
type Config struct {
	// Cluster is the session of the cluster, in a session of a group of addresses; else nil. Machine,
	// Listener, Dial and Wire are not used then, and Group is the group.
	Cluster *Session
	Group   cluster.Group
	// TakePart runs sessions of a group beside the session s of the cluster, until ctx ends. It is nil in
	// a session of a group.
	TakePart func(ctx context.Context, s *Session, g cluster.Group) error

	Settings *atomic.Pointer[config.Config] // a reload replaces them; see settings
	// Read reads the configuration file again.
	Read func() (*config.Config, error)
	// Fit returns all that is wrong with a configuration on this host.
	Fit func(ctx context.Context, c *config.Config) error
	// Listen moves the ports for load balancers and monitoring to where next has them, and returns the
	// checks of these ports. After an error the ports are where they were.
	Listen func(ctx context.Context, next *config.Config) ([]health.Check, error)

	Version string
	Started time.Time // when the daemon started; the session may be a later one
	Left    bool      // the last session ended because the host left its cluster
	// What this host did in the drill that ended the last session; nil if none did.
	Rehearsed []cluster.DrillStep
	Log       *zap.Logger
	Level     zap.AtomicLevel  // of what Log shows
	JSON      *atomic.Bool     // Log shows its lines as JSON
	Events    *events.Recorder // of Log

	Machine  string // tells this machine from its clones, see [datadir.MachineID]; empty if the machine has no id
	Now      func() lease.Instant
	Alarm    beat.Alarm // see [election.Config]
	Kernel   Kernel
	Disk     datadir.Disk // closed by the session, also if [Open] fails
	Listener net.Listener // closed by the session, also if [Open] fails
	Dial     link.Dialer
	Store    func(url string) (store.Register, error) // see [election.Config]
	Wire     trust.Wire
	Monitor  *health.Monitor // of the checks
	Scripts  *hooks.Runner
	Azure    Metadata         // nil: this host takes no notice of scheduled events
	Probers  *control.Probers // who asks the health probe

	// LostSize returns the size of packets that don't get from own to peer although small packets
	// do; 0 if no packets are lost.
	LostSize func(ctx context.Context, own, peer netip.Addr) (int, error)
	// Owners returns the other machines that answer for addresses which no Kernel has yet. If Owners is
	// nil, the daemon asks the network, see [vip.Binder.Owners].
	Owners func(vip.Config) ([]vip.Owner, error)
	// Shortages returns warnings about resources that are running out. It must not block, and may be nil.
	Shortages func() []string
	// TryStore tests whether a store can keep a witness. If TryStore is nil, the daemon opens the real store.
	TryStore func(ctx context.Context, url string) error
	// Serve answers operators until ctx ends.
	Serve func(ctx context.Context, d control.Daemon) error
	// Notify tells the service manager the daemon's state, as sd_notify(3) does.
	Notify func(state string)
	// Observe returns what the agent uses in place of the node when the addresses move. If Observe
	// is nil, the agent uses the node.
	Observe func(*election.Node) (agent.Mover, agent.Holders)
}

// Session is the part of the daemon's life that belongs to one membership. It begins at the start
// of the daemon or after the host has left a cluster, and ends when the daemon stops or the host
// leaves its cluster. Its methods may be called from any goroutine.
type Session struct {
	group *group
	run   func(context.Context) error
	stop  func()
}

// Open arms a closed gate, takes off the addresses that an earlier run left, and opens the
// election. If the gate can't be armed, the session runs without holding. The caller then calls
// [Session.Run].
func Open(cfg Config) (*Session, error) {
	if cfg.Cluster != nil {
		return cfg.Cluster.group.host.openNamedGroup(cfg)
	}
	return openHost(cfg)
}

// Node returns the election part of the session.
func (s *Session) Node() *election.Node { return s.group.node }

// Agent returns the part that decides what this host does with the addresses.
func (s *Session) Agent() *agent.Agent { return s.group.agent }

// Run works until the session was told to stop, by [Session.Stop] or by the end of ctx, and has let
// go of everything. Then Run returns nil, or a [*RehearsedError]. Otherwise the error says what has
// failed, or is [election.ErrLeft].
func (s *Session) Run(ctx context.Context) error {
	defer context.AfterFunc(ctx, s.stop)()
	return s.run(context.WithoutCancel(ctx))
}

// Stop has the service stopped, hands over and takes the addresses off. Then Run returns. The
// second call skips the warm-up of the successor and the drain time. The third call does not wait
// for the scripts either.
func (s *Session) Stop() { s.stop() }

// Answering reports whether load balancers should send to this host. It reads the lease directly,
// since the agent may be delayed.
func (s *Session) Answering() bool { return s.group.answering() }

// Scrape returns what monitoring learns of this host. It asks no other host, and does not block.
func (s *Session) Scrape() control.Scrape { return s.group.scrape() }

// Metadata is what a session asks the metadata service of Azure, see [azure.Metadata].
type Metadata interface {
	VM(ctx context.Context) (string, error)
	Events(ctx context.Context) ([]azure.Event, error)
	Approve(ctx context.Context, id string) error
}
