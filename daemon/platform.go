package daemon

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/route"
	"github.com/vipd/vipd/vip"
)

// Platform is all that a session needs of the operating system for its VIPs. No part is optional, so a
// simulation runs every feature.
type Platform interface {
	Kernel
	Inspector

	// Adopt replaces Arm after a restart: the VIPs stay, and SetDeadline from now on controls the gate that the previous
	// process has left, or one that has replaced it. Work that would delay the elections waits until settled is closed.
	Adopt(settled <-chan struct{}) error
	// Withhold puts exactly these addresses behind a gate that never opens. They must be behind no other gate.
	Withhold(addresses []vip.Address) error

	// Cloud returns the driver for the key cloud.
	Cloud(cloud.Target) cloud.Driver

	Routes() route.Status            // the state of the group's routes and rules
	RelayUsage() vip.RelayUsage      // the state of the relay's table; does not block
	StaticRoutes() ([]string, error) // the routes that vipd does not manage

	// The network of the VIPs; see the functions of the same names in packages vip and health.

	Config() vip.Config
	Added() []vip.Address // the VIPs that the last Change added, or all if that was before a restart
	SendAnnouncements(some []vip.Address, replies bool) error
	OwnersOf(some []vip.Address) ([]vip.Owner, error) // Owners with one probe for some of the VIPs
	AwaitLinkChange(ctx context.Context) error
	AwaitClaim(ctx context.Context) (vip.Owner, error)
	ResolvePeers(ctx context.Context, peers func() ([]netip.Addr, time.Duration)) error
	Stations() ([]vip.Station, error)
	InSubnet(vip.Address) bool
	Neighbours(link string) ([]string, error)
	Resolve(some []vip.Address, enough func([]vip.Owner) bool) ([]vip.Owner, error)
	ProbeOnce(context.Context, health.Probe) error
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

func (bareKernel) ResolvePeers(context.Context, func() ([]netip.Addr, time.Duration)) error {
	return nil
}

func (bareKernel) AwaitClaim(context.Context) (vip.Owner, error) {
	return vip.Owner{}, errors.ErrUnsupported
}

func (bareKernel) Resolve([]vip.Address, func([]vip.Owner) bool) ([]vip.Owner, error) {
	return nil, errors.ErrUnsupported
}

// hasSecondGate reports whether p can withhold addresses.
func hasSecondGate(p Platform) bool {
	bare, adapted := p.(bareKernel)
	_, withholds := bare.Kernel.(withholder)
	return !adapted || withholds
}

func (bareKernel) Cloud(t cloud.Target) cloud.Driver { return cloud.Drivers(context.Background())(t) }
