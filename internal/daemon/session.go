package daemon

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/heartbeat"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/trust"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/cloud/azure"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/api"
	"github.com/vipd/vipd/internal/daemon/placement"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// Config holds the settings and dependencies of a [Session]. Everything outside
// the process is a field, so that a simulation can replace it. All fields are
// required unless noted.
type Config struct {
	// Cluster is the default group's session if this Config is for the named
	// group Group; otherwise nil. A named group does not use Machine, Listener,
	// Dial or Wire.
	Cluster *Session
	Group   cluster.Group
	// Environment returns the environment of the named group with these settings, whose sessions the host then
	// runs. It is nil for a named group, and if the host runs none.
	Environment func(ctx context.Context, settings *config.Config) (Environment, error)

	Settings *atomic.Pointer[config.Config] // replaced by a reload; see [Config.settings]
	// Read reads the configuration file again.
	Read func() (*config.Config, error)
	// Fit validates a configuration against this host.
	Fit func(ctx context.Context, c *config.Config) error
	// Listen moves the probe and admin listeners to the addresses in next, and
	// returns their health checks. On error they stay where they were.
	Listen func(ctx context.Context, next *config.Config) ([]health.Check, error)

	Version string
	Started time.Time // when the daemon started; the session may be a later one
	Left    bool      // the last session ended because the host left its cluster
	// Rehearsed lists this host's steps in the drill that ended the last session,
	// if any.
	Rehearsed []cluster.DrillStep
	Log       *zap.Logger
	Level     zap.AtomicLevel  // the level of Log
	JSON      *atomic.Bool     // Log writes JSON
	Events    *events.Recorder // records the events written to Log

	Machine  string // for clone detection, see [datadir.MachineID]; empty if the machine has no ID
	Boot     string // the ID of this boot; if it is empty, a reboot does not count as a stop
	Now      func() lease.Instant
	Alarm    heartbeat.Alarm // see [election.Config]
	Platform Platform
	Disk     datadir.Disk // closed by the session, also if [Open] fails
	Listener net.Listener // closed by the session, also if [Open] fails
	Dial     peerport.Dialer
	Store    func(url string) (store.Register, error) // see [election.Config]
	Wire     trust.Wire
	Monitor  *health.Monitor // runs the health checks
	Scripts  *hooks.Runner
	Systemd  services.Systemd // runs the units of services; nil means the systemd of this host
	Agents   ocf.Host         // runs the OCF agents of services; nil means on this host
	Watchdog watchdog.Host    // nil means that of this host; a named group does not use it
	Azure    Metadata         // nil: scheduled events are ignored
	Probers  *control.Probers // the clients of the health probe

	portProblems func() []diag.Diagnostic // may be nil
	// isContested reports whether keepalived manages one of the VIPs on this host. It may be nil.
	isContested func() bool

	// LostSize detects an MTU black hole. It returns the size of packets that do
	// not get from own to peer although small ones do, or 0 if none are lost.
	LostSize func(ctx context.Context, own, peer netip.Addr) (int, error)
	// Owners returns the other machines that answer for addresses which no Platform has yet. If Owners is
	// nil, the daemon asks the network, see [vip.Binder.Owners].
	Owners func(vip.Config) ([]vip.Owner, error)
	// Network is how the host of a pair sees its links.
	Network lan.Network
	// TimeOfDay may be nil, see [election.Config].
	TimeOfDay func() time.Time
	// resources returns warnings about resources that are running out. It must not block, and may be nil.
	resources func() []diag.Diagnostic
	// TryStore tests whether a store can keep a witness. If TryStore is nil, the daemon opens the real store.
	TryStore func(ctx context.Context, url string) error
	// Serve serves the operator API until ctx is done.
	Serve func(ctx context.Context, d *api.Group) error
	// Notify reports the daemon's state to the service manager, as sd_notify(3)
	// does.
	Notify func(state string)
	// Terminate, if set, makes the daemon stop as the first signal does. It is called when the host
	// shuts down and stops the service before vipd.
	Terminate func()
	// Process, if set, lets the daemon restart. Record is what the previous process has passed to its Replace. It
	// must be used for one session only. A named group uses neither.
	Process Process
	Record  []byte
	// Observe, if set, returns the Mover and Holders that the agent uses in place
	// of the node's.
	Observe func(*election.Node) (agent.Mover, agent.Holders)
}

// Session is the daemon's run during one cluster membership. It starts when the
// daemon starts or after the host has left a cluster, and ends when the daemon
// stops or the host leaves. Its methods are safe for concurrent use.
type Session struct {
	group *group
	run   func(context.Context) error
	stop  func()
}

// Open arms a closed gate, removes any VIPs left by a previous run, and opens
// the election. If the gate cannot be armed, the session runs but does not
// hold. Call [Session.Run] next.
func Open(cfg Config) (*Session, error) {
	if cfg.Cluster != nil {
		return cfg.Cluster.group.host.openNamedGroup(cfg)
	}
	return openHost(cfg)
}

// Node returns the session's election node.
func (s *Session) Node() *election.Node { return s.group.node }

// Agent returns the session's agent, which manages the VIPs and the service.
func (s *Session) Agent() *agent.Agent { return s.group.agent }

// Run runs the session until [Session.Stop] is called or ctx is done, and
// everything has been released. It then returns nil or a [*RehearsedError]. Any
// other error is a failure, or [election.ErrLeft].
func (s *Session) Run(ctx context.Context) error {
	defer context.AfterFunc(ctx, s.stop)()
	return s.run(context.WithoutCancel(ctx))
}

// Stop starts a graceful shutdown: stop the service, remove the VIPs and hand
// over. Run then returns. A second call skips the successor's warm-up and the
// drain time. A third also stops waiting for hooks.
func (s *Session) Stop() { s.stop() }

// Answering reports whether load balancers should send traffic to this host. It
// reads the lease directly, since the agent may lag.
func (s *Session) Answering() bool { return s.group.vips.Tenure().Stage == placement.Answering }

// Scrape returns this host's metrics. It contacts no other host and does not
// block.
func (s *Session) Scrape() control.Scrape { return s.group.api.Scrape() }

// Metadata is a client of Azure's instance metadata service; see
// [azure.Metadata].
type Metadata interface {
	VM(ctx context.Context) (string, error)
	Events(ctx context.Context) ([]azure.Event, error)
	Approve(ctx context.Context, id string) error
}

// RehearsedError is returned by [Session.Run] when a drill has stopped vipd.
// The caller then opens a new session, as after a restart.
type RehearsedError struct {
	Steps []cluster.DrillStep // what this host did, for the next session to report
}

func (*RehearsedError) Error() string { return "vipd was stopped in a drill, and starts again" }
