// Package ports opens the daemon's TCP ports, and passes them on in a restart.
package ports

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"

	"go.uber.org/zap"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/restart"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
)

// Config is what the ports of a group serve.
type Config struct {
	Process *restart.Process // may have inherited the listeners; may be nil
	Role    func(context.Context) control.Role
	Admin   *control.Admin // without TLS; nil for a named group, since the default group's endpoint serves all groups
	Log     *zap.Logger
}

// Ports are the endpoints of a group. They outlive its sessions.
type Ports struct {
	Probers control.Probers
	Ready   func() // lets inherited ports accept connections

	probe, admin *endpoint // admin may be nil
	tcpProbes    tcpProbes
	host         string // the name of this host
}

// Open opens the ports that settings name, and retries in the background those that are in use.
func Open(ctx context.Context, settings *config.Config, c Config) *Ports {
	opened := make(chan struct{})
	p := &Ports{Ready: sync.OnceFunc(func() { close(opened) }), host: settings.Node.Name}
	p.tcpProbes.http = &p.Probers
	p.probe = &endpoint{log: c.Log, process: c.Process, opened: opened, handle: func(ctx context.Context, l net.Listener) error {
		defer p.tcpProbes.forget()
		return control.ServeProbe(ctx, watchedListener{l, &p.tcpProbes}, c.Role, &p.Probers, c.Log)
	}}
	if err := p.probe.open(ctx, config.Admin{Listen: settings.Probe.Listen}); err != nil {
		err = listenFailure("probe.listen", err)
		c.Log.Warn("the probe endpoint is not listening, so this host holds only if no other can", zap.Error(err), zap.String("hint", hint.Of(err)))
	}
	if c.Admin == nil {
		return p
	}
	p.admin = &endpoint{log: c.Log, process: c.Process, opened: opened, handle: func(ctx context.Context, l net.Listener) error {
		admin := *c.Admin
		admin.TLS = p.admin.at.TLS.Server()
		return control.ServeAdmin(ctx, l, admin, c.Log)
	}}
	if err := p.admin.open(ctx, settings.Admin); err != nil {
		err = listenFailure("admin.listen", err)
		c.Log.Warn("the admin endpoint is not listening yet", zap.Error(err), zap.String("hint", hint.Of(err)))
	}
	if err := settings.Admin.TLS.Check(); err != nil {
		c.Log.Warn("the admin endpoint is unavailable until its certificate can be loaded", zap.Error(err), zap.String("hint", hint.Of(err)))
	}
	return p
}

// ProbeCheck names the health check of the port for load balancers.
const ProbeCheck = "probe.listen"

// Checks returns a health check that fails while the port for load balancers is not open.
func (p *Ports) Checks() []health.Check {
	if !p.probe.at.Listen.IsValid() {
		return nil
	}
	return []health.Check{{Name: ProbeCheck, Interval: listenRetry, Timeout: listenRetry, Probe: health.Own{
		What: "listen for load balancers",
		Try:  func(context.Context) error { return p.probe.listenError() },
	}}}
}

// Diagnostics reports a load balancer that uses a TCP probe, and an admin port that another program has.
func (p *Ports) Diagnostics() []diag.Diagnostic {
	found := p.tcpProbes.diagnostics()
	if p.admin == nil {
		return found
	}
	// An address that this host lacks may be a VIP. Package hostfacts judges that.
	if err := p.admin.listenError(); err != nil && !errors.Is(err, syscall.EADDRNOTAVAIL) {
		err = listenFailure("admin.listen", err)
		found = append(found, diag.AdminUnusable(p.host, err.Error(), hint.Of(err)))
	}
	return found
}

// Reopen switches to the listen addresses in next, and returns their health checks. On error they stay where they were.
func (p *Ports) Reopen(ctx context.Context, next *config.Config) ([]health.Check, error) {
	before := p.probe.at
	if err := p.probe.reopen(ctx, config.Admin{Listen: next.Probe.Listen}); err != nil {
		return nil, listenFailure("probe.listen", err)
	}
	if p.admin != nil {
		if err := p.admin.reopen(ctx, next.Admin); err != nil {
			return nil, errors.Join(listenFailure("admin.listen", err), p.probe.reopen(ctx, before))
		}
	}
	return p.Checks(), nil
}

// Listeners returns those of the ports that are open.
func (p *Ports) Listeners() (open []*Listener) {
	for _, e := range []*endpoint{p.probe, p.admin} {
		if e == nil {
			continue
		}
		if l := e.listener.Load(); l != nil {
			open = append(open, l)
		}
	}
	return open
}

// Close stops serving.
func (p *Ports) Close() {
	p.probe.close()
	if p.admin != nil {
		p.admin.close()
	}
}

// listenFailure adds the configuration key and a hint to a listen error.
func listenFailure(key string, err error) error {
	return hint.Add(fmt.Errorf("%s: %w", key, err), "`ss -ltnp` shows who has the port")
}

// Try returns an error for each new port in next that is in use. Unlike
// the reload's own attempt, it also covers dry runs and groups that are not
// running yet.
func Try(ctx context.Context, now, next *config.Config) error {
	own := map[uint16]bool{now.Admin.Listen.Port(): true}
	for _, part := range now.All() {
		own[part.Probe.Listen.Port()] = true
	}
	try := func(key string, at netip.AddrPort) error {
		if !at.IsValid() || own[at.Port()] {
			return nil
		}
		listener, err := new(net.ListenConfig).Listen(ctx, "tcp", at.String())
		if err != nil {
			return listenFailure(key, err)
		}
		return listener.Close()
	}
	problems := []error{try("admin.listen", next.Admin.Listen)}
	for _, part := range next.All() {
		problems = append(problems, try("probe.listen", part.Probe.Listen))
	}
	return errors.Join(problems...)
}
