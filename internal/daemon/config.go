package daemon

import (
	"context"
	"io/fs"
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
	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/cloud/azure"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/api"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/fence/watchdog"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/lan"
)

// This file lists everything outside the process on which a session depends, so that the simulator can replace it. The
// real daemon fills the parts in run.go and linux.go. All fields are required unless noted.

// Config is what the session of one group needs.
type Config struct {
	Settings *atomic.Pointer[config.Config] // replaced by a reload; see [Config.settings]
	Log      *zap.Logger
	Events   *events.Recorder // records the events written to Log
	Disk     datadir.Disk     // closed by the session, also if it cannot be opened
	Kernel   Kernel
	Segment  Segment
	Services Services
	Ports    Ports

	// Host is what all groups share. Only the default group has it.
	Host *HostConfig
	// Previous is zero for the first session of a process.
	Previous Previous
	// Observe, if set, returns the Mover and Holders that the agent uses in place of the node's.
	Observe func(*election.Node) (agent.Mover, agent.Holders)
}

// settings returns the current configuration. Do not cache it: a reload replaces it.
func (c *Config) settings() *config.Config { return c.Settings.Load() }

// Services is how a group checks, starts and stops what it serves.
type Services struct {
	Checks  *health.Monitor
	Hooks   *hooks.Runner
	Systemd services.Systemd
	Agents  ocf.Runner
	Cloud   cloud.Opener
}

// Ports is where operators, load balancers and monitoring reach a group.
type Ports struct {
	// Serve serves the operator API until ctx is done.
	Serve func(ctx context.Context, d *api.GroupServer) error
	// Reopen moves the probe and admin listeners to the addresses in next, and returns their health checks. On error they
	// stay where they were.
	Reopen   func(ctx context.Context, next *config.Config) ([]health.Check, error)
	Probers  *control.Probers         // the clients of the health probe
	Problems func() []diag.Diagnostic // the mistakes of the clients
}

// Previous says how the last session of a group has ended.
type Previous struct {
	Left      bool                // the host has left its cluster
	Rehearsed []cluster.DrillStep // this host's steps in a drill that has stopped vipd
}

// HostConfig is what a host needs once, for all its groups.
type HostConfig struct {
	Program Program
	File    File
	Machine Machine
	Peers   Peers
	Network Network
	// Environment returns the environment of the named group with these settings, whose sessions the host then runs.
	// If it is nil, the host runs none.
	Environment func(ctx context.Context, settings *config.Config) (Environment, error)
}

// Program is the running daemon.
type Program struct {
	Version string
	Started time.Time       // the session may be a later one
	Level   zap.AtomicLevel // of the log
	JSON    *atomic.Bool    // the log is written as JSON
	// Notify reports the daemon's state to the service manager, as sd_notify(3) does.
	Notify func(state string)
	// Terminate makes the daemon stop as the first signal does. It is called when the host shuts down and stops the
	// service before vipd.
	Terminate func()
	Process   Process
	// Record is what the previous process has passed to its Replace, or nil. It must be used for one session only.
	Record []byte
}

// File is the configuration file.
type File struct {
	Read func() (*config.Config, error)
	// Fit validates a configuration against this host.
	Fit func(ctx context.Context, c *config.Config) error
}

// Machine is this host apart from its network.
type Machine struct {
	ID        string // for clone detection, see [datadir.MachineID]; empty if it has none
	Boot      string // the ID of this boot; if it is empty, a reboot does not count as a stop
	Now       func() lease.Instant
	TimeOfDay func() time.Time
	Alarm     heartbeat.Alarm // nil means Go's timers
	Watchdog  watchdog.Kernel
	// Probes returns the tests of whether the machine could take over.
	Probes func(*config.Config) []hostreport.Probe
	// Shortages returns warnings about resources that are running out. It must not block.
	Shortages func() []diag.Diagnostic

	Azure Metadata // nil if scheduled events are ignored
	Files fs.FS    // the root directory; nil if its files say nothing about the machine
	// HasKeepalived reports whether keepalived manages one of the VIPs here. It is nil if none can.
	HasKeepalived func() bool
}

// Metadata is a client of Azure's instance metadata service; see [azure.Metadata].
type Metadata interface {
	VM(ctx context.Context) (string, error)
	Events(ctx context.Context) ([]azure.Event, error)
	Approve(ctx context.Context, id string) error
}

// Peers is how the host reaches the other voters.
type Peers struct {
	Listener net.Listener // closed by the session, also if [Open] fails
	Dial     peerport.Dialer
	Wire     trust.Wire
	// Store opens the object of a witness, and TryStore tests whether a store can keep one.
	Store    func(url string) (store.Register, error)
	TryStore func(ctx context.Context, url string) error
	// Resolve is [vip.ResolvePeers], and LostSize is [lan.LostSize].
	Resolve  func(ctx context.Context, peers func() ([]netip.Addr, time.Duration)) error
	LostSize func(ctx context.Context, own, peer netip.Addr) (int, error)
}

// Network answers the host's questions that concern no running group.
type Network struct {
	Links lan.Network
	// Owners returns the other machines that answer for addresses which no [Kernel] has yet.
	Owners func(vip.Config) ([]vip.Owner, error)
	// Contest is [vip.Contest], and Served is [vip.Served].
	Contest func(ctx context.Context, groups []vip.Config, node netip.Addr) ([]vip.Owner, error)
	Served  func(ctx context.Context, cfg vip.Config, ports []uint16) netip.AddrPort
	// DialService connects to a TCP port as a client would, and ProbeOnce is [health.Once].
	DialService func(ctx context.Context, address string) (net.Conn, error)
	ProbeOnce   func(context.Context, health.Probe) error
	// WatchProbe is [health.Watch], and WatchClaimants is [vip.WatchClaimants].
	WatchProbe     func(context.Context, health.Probe) health.Watched
	WatchClaimants func(context.Context, netip.Addr) (vip.Claimants, error)
	// AwaitSender is [lan.AwaitSender]; nil if packets cannot be watched.
	AwaitSender func(context.Context, lan.Senders) (net.HardwareAddr, error)
	// StaticRoutes lists the routes that vipd does not manage.
	StaticRoutes func() ([]string, error)
}
