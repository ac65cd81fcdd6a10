// Package supervisor carries out an agent's decisions about the service: hooks, units, fencing, and the record of the
// hosts on which it may run.
//
// It decides nothing itself. The agent says what to start and stop and which hosts need proof, package dirty keeps the
// record of where the service may run, and the fencer fences. This package implements the interfaces by which they
// reach each other, the scripts and systemd.
package supervisor

import (
	"context"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/daemon/fencer"
	"github.com/vipd/vipd/internal/daemon/leftover"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/wait"
)

// Shared is what the services of all groups share. The caller sets the fields above Keeper, calls OpenRecord, and sets
// Fencer.
type Shared struct {
	Cluster *election.Node        // of the default group
	File    func() *config.Config // of all groups
	// Devices has the results of the periodic tests of the fence devices.
	Devices   *fence.Watcher
	Terminate func()                            // stops the daemon
	NodeOf    func(group string) *election.Node // nil if the group does not run
	// Fetch asks a member for its readiness report.
	Fetch func(ctx context.Context, id string) (map[string]hostreport.Part, error)

	// Keeper writes this host's record, for all groups.
	Keeper *dirty.Keeper
	Fencer *fencer.Fencer
	// owners says which group looks after each item, so that two groups never act on the same one.
	owners services.Owners
	// leftovers says what has to be stopped if the daemon dies.
	leftovers leftover.List
}

// Config holds the dependencies of a [Supervisor]. All fields are required.
type Config struct {
	Host *Shared
	Name string
	Node *election.Node
	// Settings returns the group's present configuration.
	Settings func() *config.Config
	Active   func() *config.Config // the part of Settings that is in effect
	Claimed  func() []string       // the VIPs that the group claims on this host
	// Scripts runs the operator's hooks and the fence agent.
	Scripts *hooks.Runner
	// Monitor runs the group's health checks.
	Monitor *health.Monitor
	Systemd services.Systemd
	OCF     ocf.Runner
	Log     *zap.Logger
	// AwaitVIPs blocks until the VIPs are granted and no other machine serves them.
	AwaitVIPs func(context.Context) error
	// InTrial reports whether keepalived still decides about the service; see package cutover.
	InTrial func() bool
	// SetUnserved is told why clients do not reach the running service, or "".
	SetUnserved func(why string)
	// SetInterrupted is told when the items refuse their clients without having failed, and when that ends.
	SetInterrupted func(services.Interruption)
	// LastPorts returns a new list of the service's TCP ports, as the last holder has named them.
	LastPorts func() []uint16
	// Sockets returns those on which this host has lately listened. It is cheap.
	Sockets func() []netstate.Listener
}

// Supervisor is one group's service on this host.
type Supervisor struct {
	Config
	Agent *agent.Agent // set by the caller before anything runs
	Hooks *Hooks
	// Units starts, stops and watches the items of the key services.
	Units *services.Manager
	// Interruptions knows when those items do not listen yet, or restart.
	Interruptions *services.Interruptions
	// Dirty is the group's access to the records of all hosts.
	Dirty *dirty.Access

	// audit has the last findings about the units' files and ports.
	audit      services.Audit
	configured wait.Broadcast // is sent after each change of the active configuration
	// mark has the agent's last report, and whether its mark is passed on to the record yet.
	mark mark
	// questions has the members that the running survey waits for.
	questions questions
	outage    outage
	// startsSlowly is the last result of [Supervisor.observeStart]. Only the agent's goroutine uses it.
	startsSlowly bool
	resources    *ocf.Set      // the OCF resources among Units
	pausing      chan struct{} // semaphore: held while a pause is recorded and reported to the agent
}

// New returns a service that may not start yet.
func New(c Config) *Supervisor {
	g := &Supervisor{Config: c, resources: ocf.NewSet(c.OCF, c.Log), pausing: make(chan struct{}, 1)}
	g.Hooks = &Hooks{g: g}
	g.Units = services.NewManager(c.Systemd, g.resources, c.Active().Services, c.Log)
	g.Units.RequireProof(feature.IsExclusive(c.Active()))
	g.Units.SetKilled(c.Node.Reporter.KilledUnits())
	g.Units.Share(&c.Host.owners)
	g.Interruptions = &services.Interruptions{Units: g.Units, Found: g.expectedPorts, Report: c.SetInterrupted}
	g.setUnmanaged(c.Node.Paused() && c.Node.Orders.Unmanaged())
	g.openDirty()
	return g
}

// Record returns the record for the group's agent.
func (g *Supervisor) Record() Record { return Record{g} }

// handler answers other members: the record takes their questions and confirmations, and the device their fences.
type handler struct {
	*dirty.Access
	fencer.Local
}

// Handler returns this host's end of the other members' calls about the group's service.
func (g *Supervisor) Handler() dirty.Handler { return handler{g.Dirty, g} }

// Holders returns the holders for the group's agent.
func (g *Supervisor) Holders(of agent.Holders) Holders { return Holders{of, g} }
