package service

import (
	"context"
	"errors"

	"go.uber.org/zap"

	"github.com/vipd/vipd/agent"
	"github.com/vipd/vipd/internal/diag"
)

// SetPaused pauses or resumes this host.
func (g *Group) SetPaused(_ context.Context, paused bool) error {
	g.pausing <- struct{}{}
	defer func() { <-g.pausing }()
	if !paused || !g.Node.Paused() { // an earlier release may have ended the last pause
		if err := g.manage(); err != nil {
			return err
		}
	}
	if err := g.Node.SetPaused(paused); err != nil {
		return err
	}
	g.Agent.Report(agent.PauseChanged{Paused: paused})
	return nil
}

// Unmanage leaves the service on this paused host to an operator.
func (g *Group) Unmanage() error {
	g.pausing <- struct{}{}
	defer func() { <-g.pausing }()
	if !g.Node.Paused() {
		return errors.New("this host was resumed meanwhile")
	}
	if err := g.Node.Maintenance().SetUnmanaged(true); err != nil {
		return err
	}
	g.Units.Unmanage(true)
	g.Log.Warn("an operator has taken over the service on this host", zap.String("hint", "`vipd resume` ends that"))
	return nil
}

// manage ends the effect of Unmanage. The caller holds g.pausing.
func (g *Group) manage() error {
	if err := g.Node.Maintenance().SetUnmanaged(false); err != nil {
		return err
	}
	g.Units.Unmanage(false)
	return nil
}

var errHalted = errors.New(diag.HaltReason)
