package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// vipd is the [manager] under test, set up as docs/services.md says.
type vipd struct {
	deb    string        // the content of the package
	detect time.Duration // 0 for the default
}

const vipdFile = "/etc/vipd/vipd.yaml"

func (vipd) unit() string { return "vipd" }

func (v vipd) files() map[string]string { return map[string]string{"root/vipd.deb": v.deb} }

func (v vipd) setUp(ctx context.Context, s *site) error {
	if err := s.everywhere(ctx, "dpkg --install /root/vipd.deb"); err != nil {
		return err
	}
	p := s.program
	switch {
	case p.handWritten:
		return v.setUpFromFile(ctx, s)
	case p.onAllHosts:
		return v.setUpWithCheck(ctx, s)
	case p.isPair:
		return form(ctx, s, v.initCommand()+" --pair available --service "+p.unit)
	}
	return form(ctx, s, v.initCommand()+" --service "+p.unit)
}

func (v vipd) initCommand() string {
	line := "vipd init --vip " + vip.String()
	if v.detect > 0 {
		line += " --detect " + v.detect.String()
	}
	return line
}

// setUpWithCheck leaves the program running on all hosts.
func (v vipd) setUpWithCheck(ctx context.Context, s *site) error {
	if err := form(ctx, s, v.initCommand()); err != nil {
		return err
	}
	check := fmt.Sprintf("checks: [{name: program, unit: %s.service, fall: 3}]", s.program.unit)
	return s.everywhere(ctx, appendTo(vipdFile, check)+"vipd reload")
}

// livenessFile is a hand-written file with the key liveness.
const livenessFile = `
node: {address: %s}
vip: {interface: eth0, addresses: [%s]}
services:
  - {unit: %s.service, liveness: %d}
`

func (v vipd) setUpFromFile(ctx context.Context, s *site) error {
	p := s.program
	for _, host := range s.hosts {
		text := fmt.Sprintf(livenessFile, host.Host.Address, vip, p.unit, p.port)
		if v.detect > 0 {
			text += "detect: " + v.detect.String()
		}
		start := "systemctl disable --now " + p.unit + "; systemctl enable --now vipd"
		if _, err := run(ctx, host, write(vipdFile, text)+start); err != nil {
			return err
		}
	}
	return form(ctx, s, "vipd init")
}

// form runs a line with `vipd init` on the first host, and the command that it prints on the others.
func form(ctx context.Context, s *site, line string) error {
	join, err := run(ctx, s.hosts[0], line)
	if err != nil {
		return err
	}
	for _, host := range s.hosts[1:] {
		if _, err := run(ctx, host, join); err != nil {
			return err
		}
	}
	return nil
}

func (vipd) isWell(ctx context.Context, s *site) error {
	return s.everywhere(ctx, "vipd status --check")
}

func (vipd) release(ctx context.Context, s *site) error {
	next := s.hosts[(slices.Index(s.hosts, s.holder)+1)%len(s.hosts)]
	_, err := run(ctx, s.holder, "vipd transfer "+next.Host.Name)
	return err
}

func (vipd) rejoin(context.Context, *lab.System) error { return nil } // a transfer leaves a standby
