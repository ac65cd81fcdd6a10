package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/manual"
)

const pairHeading = "A pair in the mode available"

// inPair makes a step see only vm1 and vm2.
func inPair(do func(*site, context.Context) error) func(*site, context.Context) error {
	return func(s *site, ctx context.Context) error {
		all := s.hosts
		defer func() { s.hosts = all }()
		s.hosts = all[:2]
		return do(s, ctx)
	}
}

// formPair follows docs/two-hosts.md up to the power cut of vm1, and starts that host again.
func (s *site) formPair(ctx context.Context) error {
	guide, err := manual.Open("docs/two-hosts.md")
	if err != nil {
		return err
	}
	if err := s.install(ctx); err != nil {
		return err
	}
	if err := s.follow(ctx, guide, pairHeading, 1); err != nil {
		return err
	}
	return s.inTurn(ctx,
		func() error { return s.follow(ctx, guide, pairHeading, 2) },
		func() error { return s.doctor(ctx) },
		func() error { return s.cutPower(ctx) },
		func() error { return s.follow(ctx, guide, pairHeading, 3) },
	)
}

// cutPower is [site.crash] for a host that could go on holding alone: its programs stop too. They stop first, or
// the daemon would renew its lease behind the cut cable, and its gate could still be open when the cable returns.
func (s *site) cutPower(ctx context.Context) error {
	halt := func(holder *lab.System) error {
		return errors.Join(holder.Host.SignalAll(unix.SIGSTOP), holder.Host.Crash())
	}
	if err := s.loses(ctx, halt, s.powerOn); err != nil {
		return err
	}
	_, err := s.whole(ctx)
	return err
}

// oneReturns shuts both hosts down. The one that went first must serve when it boots alone.
func (s *site) oneReturns(ctx context.Context) error {
	if _, err := s.whole(ctx); err != nil {
		return err
	}
	for _, host := range s.hosts {
		if err := s.shutDown(ctx, host, "poweroff"); err != nil {
			return err
		}
	}
	first, last := s.hosts[0], s.hosts[1]
	if err := s.powerOn(ctx, first); err != nil {
		return err
	}
	if err := eventually(ctx, time.Minute, func() error { return s.serves(ctx, first.Host) }); err != nil {
		return fmt.Errorf("%s has booted alone: %w", first.Host, err)
	}
	if err := s.powerOn(ctx, last); err != nil {
		return err
	}
	_, err := s.whole(ctx)
	return err
}
