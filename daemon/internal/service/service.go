// Package service carries out an agent's decisions about the service: hooks, units, fencing, and the record of the
// hosts on which it may run.
package service

import (
	"context"

	"go.uber.org/zap"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/daemon/internal/fencer"
	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/ocf"
	"github.com/vipd/vipd/internal/readiness"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/wait"
)

// Host is what the services of all groups share. The caller sets the fields above Keeper, calls OpenRecord, and sets
// Fencer.
type Host struct {
	Cluster   *election.Node        // of the default group
	File      func() *config.Config // of all groups
	Devices   *fence.Watcher
	Terminate func()                            // stops the daemon; may be nil
	NodeOf    func(group string) *election.Node // nil if the group does not run
	// Fetch asks a member for its readiness report.
	Fetch func(ctx context.Context, id string) (map[string]readiness.Part, error)

	Keeper *dirty.Keeper
	Fencer *fencer.Fencer
	owners services.Owners
}

// Config holds the dependencies of a [Group]. All fields are required.
type Config struct {
	Host     *Host
	Name     string
	Node     *election.Node
	Settings func() *config.Config
	Active   func() *config.Config // the part of Settings that is in effect
	Claimed  func() []string       // the VIPs that the group claims on this host
	Scripts  *hooks.Runner
	Monitor  *health.Monitor
	Systemd  services.Systemd
	OCF      ocf.Host
	Log      *zap.Logger
	// AwaitVIPs blocks until the VIPs are granted and no other machine serves them.
	AwaitVIPs func(context.Context) error
	// InTrial reports whether keepalived still decides about the service; see package cutover.
	InTrial func() bool
	// SetUnserved is told why clients do not reach the running service, or "".
	SetUnserved func(why string)
}

// Group is one group's service on this host.
type Group struct {
	Config
	Agent *agent.Agent // set by the caller before anything runs
	Hooks *Hooks
	Units *services.Manager
	Dirty *dirty.Group

	audit      services.Audit
	configured wait.Broadcast // is sent after each change of the active configuration
	mark       mark
	questions  questions
	resources  *ocf.Set      // the OCF resources among Units
	pausing    chan struct{} // semaphore: held while a pause is recorded and reported to the agent
}

// New returns a service that may not start yet.
func New(c Config) *Group {
	g := &Group{Config: c, resources: ocf.NewSet(c.OCF, c.Log), pausing: make(chan struct{}, 1)}
	g.Hooks = &Hooks{g: g}
	g.Units = services.NewManager(c.Systemd, g.resources, c.Active().Services, c.Log)
	g.Units.SetKilled(c.Node.KilledUnits())
	g.Units.Share(&c.Host.owners)
	g.setUnmanaged(c.Node.Paused() && c.Node.Maintenance().Unmanaged())
	g.openDirty()
	return g
}

// Record returns the record for the group's agent.
func (g *Group) Record() Record { return Record{g} }

// handler answers other members: the record takes their questions and confirmations, and the device their fences.
type handler struct {
	*dirty.Group
	fencer.Local
}

// Handler returns this host's end of the other members' calls about the group's service.
func (g *Group) Handler() dirty.Handler { return handler{g.Dirty, g} }

// Holders returns the holders for the group's agent.
func (g *Group) Holders(of agent.Holders) Holders { return Holders{of, g} }
