package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/vipd/vipd/test/manual"
)

const (
	changeHeading = "Changing the configuration"
	addedVIP      = "10.11.12.21" // by the example in that section
)

// addVIPAndCheck changes the configuration of all hosts as docs/operations.md says, and then restores it.
func (s *site) addVIPAndCheck(ctx context.Context) error {
	guide, err := manual.Open("docs/operations.md")
	if err != nil {
		return err
	}
	first := s.hosts[0]
	if err := s.inTurn(ctx, func() error { return s.giveTo(ctx, first) }); err != nil {
		return err
	}
	if err := s.everywhere(ctx, "cp /etc/vipd/vipd.yaml /root/before.yaml"); err != nil {
		return err
	}
	err = s.inTurn(ctx,
		func() error { return s.editAndCopy(ctx, guide) },
		func() error { return s.refusesAllForOneMistake(ctx) },
		func() error { return s.reloadAll(ctx, guide) },
		func() error { return s.newCheckMovesBothVIPs(ctx) },
	)
	restore := func() error {
		_, err := run(ctx, first, "vipd reload --all")
		return err
	}
	return errors.Join(err,
		s.everywhere(ctx, "rm -f /run/maintenance; cp /root/before.yaml /etc/vipd/vipd.yaml"),
		restore(),
		s.inTurn(ctx, func() error { return s.giveTo(ctx, first) }),
	)
}

// editAndCopy edits the file of the first host, and copies it to the others.
func (s *site) editAndCopy(ctx context.Context, guide manual.Page) error {
	commands, err := guide.Block(changeHeading, 1)
	if err != nil {
		return err
	}
	if _, err := run(ctx, s.hosts[0], "set -e\n"+commands); err != nil {
		return err
	}
	return s.spread(ctx)
}

// refusesAllForOneMistake breaks the file of the last host. The first host must name the place, and change no host.
func (s *site) refusesAllForOneMistake(ctx context.Context) error {
	last := s.hosts[len(s.hosts)-1]
	if _, err := run(ctx, last, "echo 'nonsense: 1' >>/etc/vipd/vipd.yaml"); err != nil {
		return err
	}
	r, err := s.hosts[0].Type(ctx, "vipd reload --all")
	if err != nil {
		return err
	}
	namesMistake := strings.Contains(r.Stdout, `unknown key "nonsense"`) && strings.Contains(r.Stderr, last.Host.Name)
	if r.Code != 2 || !namesMistake {
		return fmt.Errorf("with a mistake on %s, the exit code is %d:\n%s%s", last.Host, r.Code, r.Stdout, r.Stderr)
	}
	return s.everywhere(ctx, "sed -i /^nonsense/d /etc/vipd/vipd.yaml; vipd reload --dry-run | grep '2 changes'")
}

// reloadAll applies the files. As soon as the command has returned, no host may warn.
func (s *site) reloadAll(ctx context.Context, guide manual.Page) error {
	if len(s.hosts) == 2 { // it prints the same, without the lines about the third host
		guide.Text = regexp.MustCompile(`(?m)^vm3: .*\n`).ReplaceAllString(guide.Text, "")
	}
	if err := s.follow(ctx, guide, changeHeading, 2); err != nil {
		return err
	}
	if err := s.everywhere(ctx, "vipd status --check && vipd diff | grep '^no differences'"); err != nil {
		return err
	}
	return s.servesAddedVIP(ctx, s.hosts[0].Host.Name)
}

func (s *site) newCheckMovesBothVIPs(ctx context.Context) error {
	if _, err := run(ctx, s.hosts[0], "touch /run/maintenance"); err != nil {
		return err
	}
	next, err := s.moved(ctx, s.hosts[0])
	if err != nil {
		return err
	}
	return s.servesAddedVIP(ctx, next.Host.Name)
}

// servesAddedVIP waits until the page on the new VIP comes from a host.
func (s *site) servesAddedVIP(ctx context.Context, host string) error {
	return eventually(ctx, 10*time.Second, func() error {
		page, err := s.Client.Run(ctx, "curl", "--silent", "--show-error", "--max-time", "1", "http://"+addedVIP+"/")
		if err == nil && strings.TrimSpace(page) != host {
			err = fmt.Errorf("%s holds, and the page on %s says %q", host, addedVIP, page)
		}
		return err
	})
}
