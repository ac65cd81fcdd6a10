package service

import (
	"context"
	"errors"

	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/pair"
)

var errNoAgent = errors.New("the group has no fence agent")

// FencePeer switches the other host of a pair off, before there is a leader. It proves nothing about the service, whose
// rule fences that host again if it is dirty.
func (g *Group) FencePeer(ctx context.Context, peer pair.Host) error {
	if g.Active().Hooks.Agent == nil { // a hook may only cut off the storage, which leaves the gate open
		return errNoAgent
	}
	return g.fenceHere(ctx, dirty.Order{Host: dirty.Identity{ID: peer.ID, Name: peer.Name, Address: peer.Address}, Reason: peer.Name + " is silent"})
}

// PeerIsOff asks the fence device of the other host of a pair.
func (g *Group) PeerIsOff(ctx context.Context, peer pair.Host) (bool, error) {
	device := g.Active().Hooks.Agent
	if device == nil {
		return false, errNoAgent
	}
	if err := checkIdentified(g.Host.Devices.Found(deviceKey(device, peer.ID, peer.Name)), dirty.Order{}); err != nil {
		return false, err
	}
	if err := g.Scripts.FenceStatus(ctx, device, peer.Name); !errors.Is(err, fence.ErrOff) {
		return false, err
	}
	return true, nil
}
