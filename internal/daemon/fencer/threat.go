package fencer

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hint"
)

// This file says whether another host may fence this one. Such a host must not start a service, which would be switched
// off a moment later. Such a host must not fence either, or both hosts could end up off.

// isTargeted reports whether any open request is aimed at this host.
func (f *Fencer) isTargeted() bool { return f.Threat(time.Now(), true) != nil }

// Threat returns an error if a fence of this host may still take effect that was requested before some time, or before the
// end of its own last outage. Those whose agent still runs count only with running. It does not block.
func (f *Fencer) Threat(before time.Time, running bool) error {
	f.mu.Lock()
	troubled := f.network.Troubled
	f.mu.Unlock()
	if troubled.After(before) {
		before = troubled
	}
	for _, r := range f.open() {
		if r.Host == f.Self().ID && !r.began.After(before) && (r.Ended || running) {
			return errors.New(diag.MayBeFenced(r.By))
		}
	}
	return nil
}

// CheckStart returns an error if this host must start nothing. A host of a pair also asks its peer, which fences without
// the log.
func (f *Fencer) CheckStart(ctx context.Context) error {
	if err := f.Threat(time.Now(), true); err != nil {
		return err
	}
	s := f.Pair()
	if !f.mayPeerFence(s) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, min(f.Detect(), briefTimeout))
	defer cancel()
	requests, _ := f.Board.Ask(ctx, s.Peer.ID) // a silent peer must not keep the service down
	if slices.ContainsFunc(requests, func(r fence.Request) bool { return r.Host == f.Self().ID }) {
		return errors.New(diag.MayBeFenced(s.Peer.Name))
	}
	return nil
}

// mayPeerFence reports whether this host has a peer that is able to fence it.
func (f *Fencer) mayPeerFence(s pair.Status) bool {
	return s.Mode == pair.Fence && !s.Parted && !f.Records.IsOff(s.Peer.ID)
}

// statusTimeout limits a command's wait for a device.
const statusTimeout = 20 * time.Second

// CheckStop returns an error if the peer would take a stop of the service for a failure, and fence this host.
func (f *Fencer) CheckStop(ctx context.Context) error {
	s := f.Pair()
	if !f.mayPeerFence(s) || f.Responds(ctx, s.Peer.ID) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	// The device is asked before the refusal, since a peer that is off can fence nobody.
	f.askDevice(ctx, dirty.Identity(s.Peer))
	if !f.mayPeerFence(f.Pair()) {
		return nil
	}
	peer := s.Peer.Name
	return hint.New("nothing was stopped: "+peer+" is silent, and would switch this host off and start the service",
		"let the hosts reach each other; or switch "+peer+" off, or stop vipd there, and run `vipd confirm-stopped "+peer+"`; then repeat this command")
}
