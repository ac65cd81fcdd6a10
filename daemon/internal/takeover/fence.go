package takeover

import (
	"context"
	"errors"
	"fmt"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/lan"
	"github.com/vipd/vipd/internal/pair"
	"github.com/vipd/vipd/internal/wait"
)

// Postpone keeps this host from fencing its peer until end is called. It returns false if a fence is in progress. An agent
// that outlived its process could switch the peer off after the hosts have met again.
func (h *Host) Postpone() (end func(), ok bool) {
	return func() { h.fencing.Store(false) }, h.fencing.CompareAndSwap(false, true)
}

// fencer returns a group with a fence agent, or nil.
func (h *Host) fencer() *Group {
	for _, g := range h.Groups() {
		if g.Active().Hooks.Agent != nil {
			return g
		}
	}
	return nil
}

var (
	errStillOn  = errors.New("the fence device does not report the other host as off")
	errNeedless = errors.New("this host no longer needs to take over")
)

// proveOff carries out [fencePeer] or [askDevice].
func (h *Host) proveOff(ctx context.Context, what action, peer pair.Host) error {
	seeking, cancel := h.whileSeeking(ctx)
	defer cancel()
	err := h.callAgent(seeking, what, peer)
	if seeking.Err() != nil && ctx.Err() == nil {
		return errNeedless
	}
	return err
}

func (h *Host) callAgent(ctx context.Context, what action, peer pair.Host) error {
	g := h.fencer()
	if g == nil {
		return errNoAgent
	}
	if what == askDevice {
		off, _ := g.IsOff(ctx, peer) // the readiness reports a device that fails
		if !off {
			return errStillOn
		}
		return nil
	}
	end, free := h.Postpone()
	if !free {
		return errors.New("vipd is restarting")
	}
	defer end()
	h.Log.Warn("switching the other host off", zap.String("member", peer.Name))
	if err := g.Fence(ctx, peer); err != nil {
		return fmt.Errorf("its fence has failed: %w", err)
	}
	return nil
}

// whileSeeking returns a context that ends when the peer answers, or this host needs no ground any more, as after a
// confirmation. A fence agent that waits for its device would otherwise switch off a peer that has come back.
func (h *Host) whileSeeking(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		for wait.Sleep(ctx, lan.Timeout) {
			s := h.Votes.Status()
			seeks := s.Wants || len(s.LastResort) > 0
			if s.Silent < h.Detect() || s.Restarts || !seeks {
				cancel()
			}
		}
	}()
	return ctx, cancel
}
