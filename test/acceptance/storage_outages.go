package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// survives causes an outage, after which all hosts must be back, and no BMC may have switched one off.
func (s *storage) survives(ctx context.Context, outage func(holder *lab.System) error) error {
	holder, err := s.settle(ctx)
	if err != nil {
		return err
	}
	before, _ := s.cuts() // the error lasts
	if err = outage(holder); err == nil {
		err = s.client.progresses(ctx)
	}
	if after, _ := s.cuts(); err == nil && after == before {
		_, err = s.settle(ctx)
	}
	after, failed := s.cuts()
	if after != before {
		failed = errors.Join(failed, fmt.Errorf("%d hosts were fenced, want none", after-before))
	}
	return errors.Join(err, failed)
}

// powerUp gives a host its power and its cable back, and boots it.
func (s *storage) powerUp(ctx context.Context, host *lab.System) error {
	return errors.Join(s.bmcs[host].SetPower(true), host.Host.PlugCable(), s.powerOn(ctx, host))
}

// dropLinks takes the carrier from all hosts for 5 s. The holder's port returns last, so that another host is likely to
// be elected.
func (s *storage) dropLinks(ctx context.Context, holder *lab.System) (err error) {
	for _, host := range s.hosts {
		err = errors.Join(err, host.Host.PullCable())
	}
	lab.Pause(ctx, 5*time.Second)
	for _, host := range s.others(holder) {
		err = errors.Join(err, host.Host.PlugCable())
	}
	lab.Pause(ctx, 2*time.Second)
	return errors.Join(err, holder.Host.PlugCable())
}

func (s *storage) restartSwitch(ctx context.Context) error {
	return s.survives(ctx, func(holder *lab.System) error { return s.dropLinks(ctx, holder) })
}

// restartSwitchOfTwo leaves the quorum no vote to spare.
func (s *storage) restartSwitchOfTwo(ctx context.Context) error {
	return s.survives(ctx, func(holder *lab.System) error {
		away := s.others(holder)[0]
		if err := errors.Join(s.shutDown(ctx, away, "poweroff"), s.bmcs[away].SetPower(false), s.dropLinks(ctx, holder)); err != nil {
			return err
		}
		if err := s.client.progresses(ctx); err != nil {
			return err
		}
		return s.powerUp(ctx, away)
	})
}

// blockPeerPort must not disturb a pair, whose standby sees that the holder still has the VIP.
func (s *storage) blockPeerPort(ctx context.Context) error {
	return s.survives(ctx, func(holder *lab.System) error {
		err := holder.Host.CutPeers(lab.Both)
		lab.Pause(ctx, 10*time.Second)
		return errors.Join(err, s.client.progresses(ctx), holder.Host.Heal())
	})
}

// cutSitePower switches all hosts off. The power returns to all at once, but they boot 4 s apart, the holder last.
func (s *storage) cutSitePower(ctx context.Context) error {
	return s.survives(ctx, func(holder *lab.System) (err error) {
		hosts := append(s.others(holder), holder)
		for _, host := range hosts { // the cuts take a while, in which no host may react
			err = errors.Join(err, host.Host.Crash())
		}
		for _, host := range hosts {
			err = errors.Join(err, s.disk.CutPower(host, s.mountPoint))
		}
		for _, host := range hosts {
			lab.Pause(ctx, 4*time.Second)
			err = errors.Join(err, s.powerOn(ctx, host))
		}
		return err
	})
}

// loseHolderAndBMC leaves no way to fence. The others must wait until an operator types the command in their status.
func (s *storage) loseHolderAndBMC(ctx context.Context) error {
	return s.survives(ctx, func(holder *lab.System) error {
		bmc, others := s.bmcs[holder], s.others(holder)
		if err := errors.Join(bmc.Machine.PullCable(), bmc.Fail()); err != nil {
			return err
		}
		var command string
		for _, host := range others {
			var err error
			if command, err = namedCommand(ctx, host, holder); err != nil {
				return err
			}
		}
		if mounted := s.disk.Mounted(); len(mounted) > 0 {
			return fmt.Errorf("%v has mounted the file system without proof that %s is off", mounted, holder.Host)
		}
		if _, err := run(ctx, others[0], command); err != nil {
			return err
		}
		if err := s.client.progresses(ctx); err != nil {
			return err
		}
		return errors.Join(bmc.Machine.PlugCable(), s.powerUp(ctx, holder))
	})
}

// namedCommand waits until the status on a host names a command about another host, and returns it.
func namedCommand(ctx context.Context, on, about *lab.System) (string, error) {
	pattern := regexp.MustCompile("`(vipd\\s+confirm-stopped\\s+" + about.Host.Name + ")`")
	var found []string
	if err := eventually(ctx, 2*time.Minute, func() error {
		r, err := on.Type(ctx, `vipd status | tr -s ' \n' ' '`)
		if found = pattern.FindStringSubmatch(r.Stdout); err == nil && found == nil {
			err = fmt.Errorf("the status on %s names no way out: %s", on.Host, r.Stdout)
		}
		return err
	}); err != nil {
		return "", err
	}
	return found[1], nil
}
