package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/vipd/vipd/test/lab"
)

// This file has the steps in which the operator keeps one file, and copies it to all hosts.

const configFile = "/etc/vipd/vipd.yaml"

// spread copies the first host's file to the others.
func (s *site) spread(ctx context.Context) error {
	for _, host := range s.hosts[1:] {
		if err := copyFile(ctx, s.hosts[0], configFile, host, configFile); err != nil {
			return err
		}
	}
	return s.haveOneFile(ctx)
}

// haveOneFile returns an error unless the hosts' files are the same, byte for byte.
func (s *site) haveOneFile(ctx context.Context) error {
	sum, err := run(ctx, s.hosts[0], "sha256sum "+configFile)
	if err != nil {
		return err
	}
	return s.everywhere(ctx, fmt.Sprintf("cat %s; echo '%s' | sha256sum --check", configFile, strings.TrimSpace(sum)))
}

// forget takes a host back to where it was after the installation, apart from its file.
const forget = "systemctl stop vipd && vipd release && rm -r /var/lib/vipd"

// formFromOneFile forms a new cluster as a recipe does, and then replaces a host that has lost its disk.
func (s *site) formFromOneFile(ctx context.Context) error {
	first := s.hosts[0]
	last := s.hosts[len(s.hosts)-1]
	if err := s.everywhere(ctx, forget); err != nil {
		return err
	}
	if err := s.spread(ctx); err != nil {
		return err
	}
	if _, err := run(ctx, first, "systemctl start vipd && vipd init"); err != nil {
		return err
	}
	for _, host := range s.hosts[1:] {
		if err := s.joinWithCopy(ctx, host); err != nil {
			return err
		}
	}
	return s.inTurn(ctx,
		func() error {
			if _, err := run(ctx, last, forget+" && rm "+configFile); err != nil {
				return err
			}
			return s.joinWithCopy(ctx, last)
		},
		func() error { return s.haveOneFile(ctx) },
		func() error { return s.serveOwnMetrics(ctx) },
	)
}

// joinWithCopy gives a host the first host's file, and lets it join.
func (s *site) joinWithCopy(ctx context.Context, host *lab.System) error {
	first := s.hosts[0]
	if err := copyFile(ctx, first, configFile, host, configFile); err != nil {
		return err
	}
	token, err := run(ctx, first, "vipd token create 2>/dev/null")
	if err != nil {
		return err
	}
	_, err = run(ctx, host, fmt.Sprintf("systemctl start vipd && vipd join %s --token %s", first.Host.Address, strings.TrimSpace(token)))
	return err
}

// serveOwnMetrics returns an error unless each host answers at its own IP, on the port of the tutorial's admin.listen.
func (s *site) serveOwnMetrics(ctx context.Context) error {
	for _, host := range s.hosts {
		page, err := s.Client.Run(ctx, "curl", "--silent", "--show-error", "--max-time", "5", fmt.Sprintf("http://%s:7610/metrics", host.Host.Address))
		if err != nil {
			return err
		}
		if own := fmt.Sprintf("member=%q", host.Host.Name); !strings.Contains(page, own) {
			return fmt.Errorf("the metrics of %s lack %s", host.Host, own)
		}
	}
	return nil
}
