package main

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/test/lab"
)

var vip = netip.MustParseAddr("10.11.12.20")

// clientAddress is that of [lab.Lab.Client].
const clientAddress = "10.11.12.100"

// patience limits each wait for something that must happen. No verdict depends on how much of it is used.
const patience = 45 * time.Second

// manager is what moves the VIP: vipd or keepalived.
type manager interface {
	// unit returns its systemd unit.
	unit() string
	// files returns what a host needs on its disk, by path without the first slash.
	files() map[string]string
	// setUp forms the cluster on hosts on which the program runs.
	setUp(ctx context.Context, s *site) error
	// isWell returns an error unless all hosts are ready for a row.
	isWell(ctx context.Context, s *site) error
	// watch judges the status until done is closed.
	watch(ctx context.Context, s *site, overloaded bool, done <-chan struct{}) statusRecord
	// release makes the holder hand the VIP over.
	release(ctx context.Context, s *site) error
	// rejoin makes the host that has released the VIP a standby.
	rejoin(ctx context.Context, host *lab.System) error
}

// site is a network without a way out, with two or three booted hosts, a client and a backend.
type site struct {
	root    string // the file system of the hosts
	program program
	manager manager

	lab     *lab.Lab // nil while the site is closed
	hosts   []*lab.System
	holder  *lab.System // at the start of the present row
	prober  *lab.Prober // sees which hosts answer for the VIP, whatever the manager says
	backend *backend
}

// prepare makes the site ready for a row. It does nothing on a site that is open already.
func (s *site) prepare(ctx context.Context) error {
	if s.lab != nil {
		return nil
	}
	steps := []func(context.Context) error{
		s.boot,
		s.startProgram,
		func(ctx context.Context) error { return s.manager.setUp(ctx, s) },
		s.awaitWell,
		func(ctx context.Context) error { return s.findHolder(ctx, nil) },
		s.awaitAnswer,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return fmt.Errorf("set-up: %w", err)
		}
	}
	return nil
}

func (s *site) boot(ctx context.Context) (err error) {
	cfg := lab.Config{Floating: vip}
	if s.program.isPair {
		cfg.Hosts = 2
		cfg.Gateway = true // by which a host of a pair tells that it is attached
	}
	if s.lab, err = lab.New(cfg); err != nil {
		return err
	}
	if err := s.lab.Client.IP("route del " + vip.String()); err != nil { // there is no load balancer
		return err
	}
	if s.backend, err = startBackend(s.lab.Balancer); err != nil {
		return err
	}
	const network = "[Match]\nName=eth0\n[Network]\nAddress=%s/24\nLinkLocalAddressing=no\n"
	for _, h := range s.lab.Hosts {
		files := map[string]string{
			"etc/hostname":                     h.Name + "\n",
			"etc/hosts":                        "127.0.0.1 localhost " + h.Name + "\n",
			"etc/systemd/network/eth0.network": fmt.Sprintf(network, h.Address),
		}
		maps.Copy(files, s.manager.files())
		host, err := h.Boot(lab.SystemConfig{Root: s.root, Files: files})
		if err != nil {
			return err
		}
		s.hosts = append(s.hosts, host)
	}
	if s.prober, err = s.lab.StartProberFor(vip, 20*time.Millisecond); err != nil {
		return err
	}
	const isUp = "systemctl is-system-running --wait | grep -E 'running|degraded'; ip -4 address show eth0 | grep inet"
	return eventually(ctx, func() error { return s.everywhere(ctx, isUp) })
}

func (s *site) startProgram(ctx context.Context) error {
	return s.everywhere(ctx, s.program.configure+"systemctl enable --now "+s.program.unit)
}

// close removes the site. The next row opens it anew.
func (s *site) close() error {
	if s.lab == nil {
		return nil
	}
	if s.backend != nil {
		s.backend.stop()
	}
	err := s.lab.Close()
	*s = site{root: s.root, program: s.program, manager: s.manager}
	return err
}

// findHolder waits until one host alone answers for the VIP, and notes it. That host must not be former.
func (s *site) findHolder(ctx context.Context, former *lab.System) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	isNew := func(h *lab.Host) bool { return former == nil || h != former.Host }
	h, err := s.prober.Settled(ctx, 100*time.Millisecond, isNew)
	if err != nil {
		return err
	}
	s.holder = s.hosts[slices.Index(s.lab.Hosts, h)]
	return nil
}

func (s *site) awaitWell(ctx context.Context) error {
	return eventually(ctx, func() error { return s.manager.isWell(ctx, s) })
}

func (s *site) awaitAnswer(ctx context.Context) error {
	if err := eventually(ctx, func() error { return s.askOnce(ctx) }); err != nil {
		return fmt.Errorf("the program does not answer on the VIP: %w", err)
	}
	return nil
}

// askOnce makes one request over a new connection.
func (s *site) askOnce(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	c, err := s.connect(ctx, false)
	if err != nil {
		return err
	}
	defer c.close()
	return c.ask(ctx, false)
}

// connect is a [connector].
func (s *site) connect(ctx context.Context, lasting bool) (client, error) {
	to := endpoint{from: s.lab.Client, at: netip.AddrPortFrom(vip, s.program.port), root: s.root, lasting: lasting}
	return s.program.connect(ctx, to)
}

// everywhere runs a script on all hosts at once.
func (s *site) everywhere(ctx context.Context, script string) error {
	var all errgroup.Group
	for _, host := range s.hosts {
		all.Go(func() error {
			_, err := run(ctx, host, script)
			return err
		})
	}
	return all.Wait()
}

// journals returns what the hosts have logged last, for a person who looks for the cause of a failure.
func (s *site) journals(ctx context.Context) string {
	var text strings.Builder
	for _, host := range s.hosts {
		journal, err := run(ctx, host, fmt.Sprintf("journalctl -n 25 -u %s; journalctl -n 8 -u %s",
			s.manager.unit(), s.program.unit))
		if err != nil {
			journal = err.Error() + "\n" + host.Log()
		}
		fmt.Fprintf(&text, "== %s with %s on %s\n%s", s.program.name, s.manager.unit(), host.Host, journal)
	}
	return text.String()
}
