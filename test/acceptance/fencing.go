package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/vipd/vipd/test/lab"
)

// The fence hook only records its targets.
const (
	addFence = `set -e
install -m 666 /dev/null /var/local/fenced
printf '#!/bin/sh\necho $VIPD_OLD_HOLDER >>/var/local/fenced\n' | install -m 755 /dev/stdin /etc/vipd/fence.sh
echo 'hooks: {fence: /etc/vipd/fence.sh}' >>/etc/vipd/vipd.yaml
mkdir -p /etc/systemd/system/vipd.service.d
`
	removeFence = `set -e
sed -i /fence.sh/d /etc/vipd/vipd.yaml
rm -r /etc/systemd/system/vipd.service.d
`
	// The daemons need these until they have been restarted.
	removeFenceFiles = "rm -f /var/local/fenced /etc/vipd/fence.sh /etc/polkit-1/rules.d/50-vipd.rules"
)

// Changes to the unit of vipd.
const (
	withoutRoot = `cp /usr/share/doc/vipd/examples/unprivileged.conf /etc/systemd/system/vipd.service.d/
cp /usr/share/doc/vipd/examples/50-vipd.rules /etc/polkit-1/rules.d/
`
	afterApache = `printf '[Unit]\nAfter=apache2.service\n' >/etc/systemd/system/vipd.service.d/after.conf
`
)

// rebootsUnfenced returns a step that configures a fence hook, runs change on all hosts, and reboots the
// holder. That must be a switchover, without fencing or a back-off. A crash must then be fenced.
func rebootsUnfenced(change string) func(*site, context.Context) error {
	return func(s *site, ctx context.Context) error {
		err := s.reconfigure(ctx, addFence+change)
		if err == nil {
			err = s.rebootUnfenced(ctx)
		}
		if err == nil {
			err = s.crashFenced(ctx)
		}
		s.switchOn(ctx)
		return errors.Join(err, s.up(ctx), s.reconfigure(ctx, removeFence), s.everywhere(ctx, removeFenceFiles))
	}
}

// reconfigure runs a script on all hosts, and restarts vipd on one after the other.
func (s *site) reconfigure(ctx context.Context, script string) error {
	if err := s.everywhere(ctx, script+"systemctl daemon-reload"); err != nil {
		return err
	}
	for _, host := range s.hosts {
		if _, err := run(ctx, host, "systemctl restart vipd"); err != nil {
			return err
		}
		if err := s.reached(ctx); err != nil {
			return err
		}
	}
	_, err := s.whole(ctx)
	return err
}

func (s *site) rebootUnfenced(ctx context.Context) error {
	if err := s.everywhere(ctx, ": >/var/local/fenced"); err != nil {
		return err
	}
	if err := s.reboot(ctx); err != nil {
		return err
	}
	if fenced := s.fenced(); fenced != "" {
		return fmt.Errorf("the reboot got %s fenced", fenced)
	}
	return nil
}

func (s *site) crashFenced(ctx context.Context) error {
	holder, err := s.whole(ctx)
	if err != nil {
		return err
	}
	if err := s.crash(ctx); err != nil {
		return err
	}
	if fenced := s.fenced(); fenced != holder.Host.Name {
		return fmt.Errorf("%s has crashed, and the fence hook ran for %q", holder.Host, fenced)
	}
	return nil
}

// fenced returns the targets of the fence hook on all hosts.
func (s *site) fenced() (names string) {
	for _, host := range s.hosts {
		names += host.Read("var/local/fenced")
	}
	return strings.TrimSpace(names)
}

// alarming matches what vipd must not log during a reboot.
var alarming = regexp.MustCompile(`ERROR|backoff|another stop signal`)

// reboot reboots the holder. That must be a switchover without a back-off.
func (s *site) reboot(ctx context.Context) error {
	var rebooted *lab.System
	err := s.loses(ctx, func(holder *lab.System) error {
		if _, err := run(ctx, holder, "journalctl --lines 1 --cursor-file /root/cursor"); err != nil {
			return err
		}
		rebooted = holder
		return s.shutDown(ctx, holder, "reboot")
	}, s.powerOn)
	if err != nil {
		return err
	}
	holder, err := s.whole(ctx)
	if err != nil {
		return err
	}
	if now, err := status(ctx, holder); err != nil || !now.History[0].Planned {
		return errors.Join(err, fmt.Errorf("the reboot was no switchover: %+v", now.History))
	}
	log, err := run(ctx, rebooted, "journalctl --no-pager --unit vipd --cursor-file /root/cursor && rm /root/cursor")
	if err == nil && (!strings.Contains(log, "Stopped vipd.service") || alarming.MatchString(log)) {
		err = fmt.Errorf("the log of %s during its reboot:\n%s", rebooted.Host, log)
	}
	return err
}
