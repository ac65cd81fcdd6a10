package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/manual"
)

// site is what the tutorial asks for: three hosts with Debian, and a client. The administrator's
// machine has Ansible.
type site struct {
	*lab.Lab
	hosts    []*lab.System // vm1, vm2, vm3
	admin    *lab.System
	prober   *lab.Prober
	tutorial manual.Page
	readme   manual.Page
	logs     string // further arguments of journalctl, for the report of a failure
	remark   string // what the present step has measured, for the report

	otherAnsible string // a directory of this machine with bin/ansible-playbook; "" for Debian's
}

// floating is the address in the tutorial.
var floating = netip.MustParseAddr("10.11.12.20")

// openSite boots the machines, with these files.
func openSite(root string, files map[string]string) (s *site, err error) {
	s = &site{}
	if s.tutorial, err = manual.Open("docs/tutorial.md"); err != nil {
		return nil, err
	}
	if s.readme, err = manual.Open("README.md"); err != nil {
		return nil, err
	}
	if s.Lab, err = lab.New(lab.Config{Floating: floating}); err != nil {
		return nil, err
	}
	if err := s.boot(root, files); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// The NetworkManager profile of a machine.
const (
	profile     = "etc/NetworkManager/system-connections/eth0.nmconnection"
	profileText = "[connection]\nid=eth0\ntype=ethernet\ninterface-name=eth0\n[ipv4]\nmethod=manual\naddress1=%s/24\n[ipv6]\nmethod=link-local\n"
)

func (s *site) boot(root string, files map[string]string) error {
	// The tutorial has no load balancer: the client reaches the floating address in its own network.
	if err := s.Client.IP("route del " + floating.String()); err != nil {
		return err
	}
	admin, err := s.Guest("admin", netip.MustParseAddr("10.11.12.90"))
	if err != nil {
		return err
	}
	for _, h := range append([]*lab.Host{admin}, s.Hosts...) {
		own := map[string]string{
			"etc/hostname": h.Name + "\n",
			"etc/hosts":    "127.0.0.1 localhost\n127.0.1.1 " + h.Name + ".example.org " + h.Name + "\n",
			profile:        fmt.Sprintf(profileText, h.Address),
			// NetworkManager ignores a profile that others can read.
			"etc/tmpfiles.d/lab.conf": "z /" + profile + " 0600\n",
		}
		maps.Copy(own, files)
		system, err := h.Boot(lab.SystemConfig{Root: root, Files: own})
		if err != nil {
			return err
		}
		if h == admin {
			s.admin = system
		} else {
			s.hosts = append(s.hosts, system)
		}
	}
	if s.prober, err = s.StartProber(); err != nil {
		return err
	}
	return nil
}

// up waits until the machines have started everything that they start by themselves.
func (s *site) up(ctx context.Context) error {
	for _, system := range append([]*lab.System{s.admin}, s.hosts...) {
		err := eventually(ctx, time.Minute, func() error {
			state, err := system.Type(ctx, "systemctl is-system-running")
			if err == nil && state.Stdout != "running\n" {
				err = errors.New(state.Stdout)
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("boot %s: %w", system.Host, err)
		}
	}
	return s.everywhere(ctx, "firewall-cmd --state && nmcli --terse device | grep '^eth0:ethernet:connected:eth0$'")
}

// eventually calls f until f succeeds, or until the limit has passed.
func eventually(ctx context.Context, limit time.Duration, f func() error) error {
	return lab.Eventually(ctx, limit, 100*time.Millisecond, f)
}

// run types a line on a host, and returns what the line has printed. The line must succeed.
func run(ctx context.Context, on *lab.System, line string) (string, error) {
	r, err := on.Type(ctx, line)
	if err == nil && r.Code != 0 {
		err = fmt.Errorf("%s# %s\nexit code %d\n%s%s", on.Host, line, r.Code, r.Stdout, r.Stderr)
	}
	return r.Stdout, err
}

// everywhere types a line on all hosts at once.
func (s *site) everywhere(ctx context.Context, line string) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, host := range s.hosts {
		g.Go(func() error {
			_, err := run(ctx, host, line)
			return err
		})
	}
	return g.Wait()
}

// system returns the system of a host.
func (s *site) system(h *lab.Host) *lab.System {
	for _, system := range s.hosts {
		if system.Host == h {
			return system
		}
	}
	return nil
}

// others returns the systems of all hosts but one.
func (s *site) others(than *lab.System) (others []*lab.System) {
	for _, h := range s.Others(than.Host) {
		others = append(others, s.system(h))
	}
	return others
}

// whole waits until all hosts say that all is well, one host alone answers, and the page of the
// client comes from that host. It returns that host.
func (s *site) whole(ctx context.Context) (holder *lab.System, err error) {
	err = eventually(ctx, time.Minute, func() error {
		for _, host := range s.hosts {
			if _, err := run(ctx, host, "vipd status --check"); err != nil {
				return err
			}
		}
		settling, cancel := context.WithTimeout(ctx, 3*time.Second)
		defer cancel()
		h, err := s.prober.Settled(settling, 200*time.Millisecond, nil)
		if err != nil {
			return err
		}
		holder = s.system(h)
		return s.serves(ctx, h)
	})
	return holder, err
}

// serves returns an error if the page of the client does not come from the host.
func (s *site) serves(ctx context.Context, h *lab.Host) error {
	page, err := s.Client.Run(ctx, "curl", "--silent", "--show-error", "--max-time", "1", "http://"+floating.String()+"/")
	if err == nil && strings.TrimSpace(page) != h.Name {
		err = fmt.Errorf("%s holds the address, and the page says %q", h, page)
	}
	return err
}

// moved waits until another host than before has taken over, and all is well again.
func (s *site) moved(ctx context.Context, before *lab.System) (*lab.System, error) {
	elsewhere := func(h *lab.Host) bool { return h != before.Host }
	settling, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	h, err := s.prober.Settled(settling, 50*time.Millisecond, elsewhere)
	if err != nil {
		return nil, err
	}
	return s.system(h), eventually(ctx, 10*time.Second, func() error { return s.serves(ctx, h) })
}

// switchOn boots the hosts that a failed step has left off, so that the next steps can be tried.
func (s *site) switchOn(ctx context.Context) {
	for _, host := range s.hosts {
		if !host.Running() {
			_ = s.powerOn(ctx, host) // the next step says what is wrong
		}
	}
}

// journals writes what the hosts have logged, for a person who looks for the cause of a failure.
func (s *site) journals(w io.Writer) {
	for _, host := range s.hosts {
		r, err := host.Type(context.Background(), "systemctl --failed --no-legend; journalctl --no-pager --lines 60 -u 'vipd*' -u apache2 -u nginx"+s.logs)
		fmt.Fprintf(w, "\n== %s: %v\n%s%s\n", host.Host, err, r.Stdout, host.Log())
	}
}
