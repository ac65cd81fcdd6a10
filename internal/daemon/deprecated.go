package daemon

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/vip"
	"github.com/vipd/vipd/vip/route"
)

// This file supports callers that set [Config.Kernel] instead of Platform, or [Config.TakePart] instead of Environment.

// hasTakePart reports whether the caller runs the sessions of the named groups itself.
func (h *host) hasTakePart() bool { return h.cfg.Environment == nil && h.cfg.TakePart != nil }

// callTakePart lets the caller run the sessions of g.
func (h *host) callTakePart(ctx context.Context, g cluster.Group) error {
	return h.cfg.TakePart(ctx, h.session, g)
}

// withPlatform returns c with both Platform and Kernel set, from the one that the caller has set.
func (c Config) withPlatform() Config {
	if c.Platform == nil {
		c.Platform = bareKernel{c.Kernel}
	}
	c.Kernel = c.Platform
	return c
}

// bareKernel adapts a [Config.Kernel]. It has no routes and no network, and its configuration announces nothing.
type bareKernel struct{ Kernel }

// withholder is a [Kernel] with a second gate. With any other, one address without a grant blocks its group.
type withholder interface {
	Withhold(addresses []vip.Address) error
}

func (k bareKernel) Withhold(addresses []vip.Address) error {
	if w, ok := k.Kernel.(withholder); ok {
		return w.Withhold(addresses)
	}
	return errors.ErrUnsupported
}

func (bareKernel) Adopt(<-chan struct{}) error           { return errors.ErrUnsupported }
func (bareKernel) Routes() route.Status                  { return route.Status{} }
func (bareKernel) StaticRoutes() ([]string, error)       { return nil, nil }
func (bareKernel) Config() vip.Config                    { return vip.Config{} }
func (bareKernel) AwaitLinkChange(context.Context) error { return errors.ErrUnsupported }
func (bareKernel) Stations() ([]vip.Station, error)      { return nil, nil }
func (bareKernel) InSubnet(vip.Address) bool             { return false }
func (bareKernel) Neighbours(string) ([]string, error)   { return nil, errors.ErrUnsupported }

func (bareKernel) RelayUsage() vip.RelayUsage                  { return vip.RelayUsage{} }
func (bareKernel) Added() []vip.Address                        { return nil }
func (bareKernel) SendAnnouncements([]vip.Address, bool) error { return errors.ErrUnsupported }
func (bareKernel) OwnersOf([]vip.Address) ([]vip.Owner, error) { return nil, errors.ErrUnsupported }

func (bareKernel) ProbeOnce(context.Context, health.Probe) error { return errors.ErrUnsupported }

func (bareKernel) Contest(context.Context, []vip.Config, netip.Addr) ([]vip.Owner, error) {
	return nil, nil
}

func (bareKernel) Served(context.Context, vip.Config, []uint16) netip.AddrPort {
	return netip.AddrPort{}
}

func (bareKernel) ResolvePeers(context.Context, func() ([]netip.Addr, time.Duration)) error {
	return nil
}

func (bareKernel) AwaitClaim(context.Context) (vip.Owner, error) {
	return vip.Owner{}, errors.ErrUnsupported
}

func (bareKernel) Resolve([]vip.Address, func([]vip.Owner) bool) ([]vip.Owner, error) {
	return nil, errors.ErrUnsupported
}

func (bareKernel) Cloud(t cloud.Target) cloud.Driver { return cloud.Drivers(context.Background())(t) }

func (bareKernel) Probes(*config.Config) []hostreport.Probe          { return nil }
func (bareKernel) OwnSubnet(vip.Address, func(netip.Addr) bool) bool { return false }

func (bareKernel) DialService(context.Context, string) (net.Conn, error) {
	return nil, errors.ErrUnsupported
}

// isBare reports whether p only adapts a [Config.Kernel].
func isBare(p Platform) bool {
	_, bare := p.(bareKernel)
	return bare
}

// hasSecondGate reports whether p can withhold addresses.
func hasSecondGate(p Platform) bool {
	bare, adapted := p.(bareKernel)
	_, withholds := bare.Kernel.(withholder)
	return !adapted || withholds
}
