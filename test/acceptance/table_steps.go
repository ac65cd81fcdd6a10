package main

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/debian"
	"github.com/vipd/vipd/test/lab"
)

//go:embed debian-services
var servicesScript string

// trial is one service of the table on three hosts. The client is the site's admin.
type trial struct {
	site
	packaged
	holder *lab.System // after the last step
}

var trialSteps = []struct {
	title string
	do    func(*trial, context.Context) error
}{
	{"init", (*trial).init},
	{"switchover", (*trial).switchOver},
	{"kill -9", (*trial).killAll},
	{"broken file", (*trial).breakAndRepair},
	{"reinstall", (*trial).reinstall},
	{"reboot", (*trial).rebootHolder},
	{"maintenance", (*trial).maintain},
}

// acceptServices takes the chosen services of the table through all steps, two at a time.
func acceptServices(ctx context.Context, chosen *regexp.Regexp, deb, cache string, stdout, stderr io.Writer) error {
	root, err := debian.Root(ctx, servicesScript, cache, stdout)
	if err != nil {
		return err
	}
	content, err := os.ReadFile(deb)
	if err != nil {
		return err
	}
	var trials errgroup.Group
	var printing sync.Mutex
	trials.SetLimit(2)
	for _, p := range slices.DeleteFunc(slices.Clone(table), func(p packaged) bool { return !chosen.MatchString(p.name) }) {
		trials.Go(func() error {
			var report, journals strings.Builder
			err := try(ctx, p, root, string(content), &report, &journals)
			printing.Lock()
			defer printing.Unlock()
			fmt.Fprintf(stdout, "%-11s%s\n", p.name, &report)
			if err != nil {
				fmt.Fprintf(stderr, "%s: %v\n%s", p.name, err, &journals)
				return errors.New("not all services have passed")
			}
			return nil
		})
	}
	return trials.Wait()
}

func try(ctx context.Context, p packaged, root, deb string, report, journals io.Writer) (err error) {
	t := &trial{logs: " -u " + p.unit, packaged: p}
	if t.Lab, err = lab.New(lab.Config{Floating: floating}); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, t.Close()) }()
	if err := t.bootAll(root, deb); err != nil {
		return err
	}
	for _, step := range trialSteps {
		began := time.Now()
		if err = step.do(t, ctx); err == nil {
			err = t.settle(ctx)
		}
		if err != nil {
			t.journals(journals)
			return fmt.Errorf("%s: %w", step.title, err)
		}
		fmt.Fprintf(report, "  %s %.0f s", step.title, time.Since(began).Seconds())
	}
	return nil
}

func (t *trial) bootAll(root, deb string) error {
	client, err := t.Guest("admin", netip.MustParseAddr("10.11.12.90"))
	if err := cmp.Or(err, t.Client.IP("route del "+floating.String())); err != nil { // there is no load balancer
		return err
	}
	for _, h := range append(slices.Clone(t.Hosts), client) {
		system, err := h.Boot(lab.SystemConfig{Root: root, Files: map[string]string{
			"etc/hostname": h.Name + "\n", "etc/hosts": "127.0.0.1 localhost " + h.Name + "\n", "root/vipd.deb": deb,
			"etc/systemd/network/eth0.network": fmt.Sprintf("[Match]\nName=eth0\n[Network]\nAddress=%s/24\nLinkLocalAddressing=no\n", h.Address),
		}})
		if err != nil {
			return err
		}
		if t.admin = system; h != client {
			t.hosts = append(t.hosts, system)
		}
	}
	return nil
}

func (t *trial) isServed(ctx context.Context) error {
	_, err := run(ctx, t.admin, strings.ReplaceAll(t.client, "VIP", floating.String()))
	return err
}

// allSay returns an error unless `vipd status --check` exits with that code on all hosts.
func (t *trial) allSay(ctx context.Context, code int) error {
	return t.everywhere(ctx, fmt.Sprintf("vipd status --check; test $? = %d", code))
}

// settle waits until the client is served, all is well, and the unit runs on the holder only.
func (t *trial) settle(ctx context.Context) error {
	return eventually(ctx, 2*time.Minute, func() error {
		if err := cmp.Or(t.isServed(ctx), t.allSay(ctx, 0)); err != nil {
			lab.Pause(ctx, 400*time.Millisecond)
			return err
		}
		if err := t.findHolder(ctx); err != nil {
			return err
		}
		return t.runsOnly(ctx, t.holder)
	})
}

func (t *trial) findHolder(ctx context.Context) error {
	name, err := run(ctx, t.hosts[0], "vipd leader")
	i := slices.IndexFunc(t.hosts, func(s *lab.System) bool { return s.Host.Name == strings.TrimSpace(name) })
	if t.holder = t.hosts[max(0, i)]; i < 0 {
		return cmp.Or(err, errors.New("there is no holder"))
	}
	return nil
}

// runsOnly returns an error unless the unit runs on that host, which may be nil, and on no other.
func (t *trial) runsOnly(ctx context.Context, on *lab.System) error {
	for _, host := range t.hosts {
		if _, err := run(ctx, host, "systemctl is-active "+t.unit); (err == nil) != (host == on) {
			return fmt.Errorf("%s runs on %s: %t", t.unit, host.Host, err == nil)
		}
	}
	return nil
}

func (t *trial) init(ctx context.Context) error {
	err := eventually(ctx, time.Minute, func() error {
		return t.everywhere(ctx, "systemctl is-system-running | grep -E 'running|degraded' && ip -4 address show eth0 | grep inet")
	})
	if err != nil {
		return err
	}
	enabled := cmp.Or(t.enabled, t.name)
	if err := t.everywhere(ctx, "set -e; dpkg -i /root/vipd.deb\n"+t.prepare+"\nsystemctl enable "+enabled+"; systemctl start "+enabled); err != nil {
		return err
	}
	join, err := run(ctx, t.hosts[0], fmt.Sprintf("vipd init --vip %s --service %s --detect 2s", floating, t.name))
	for _, host := range t.hosts[1:] {
		if err == nil {
			_, err = run(ctx, host, join)
		}
	}
	return err
}

func (t *trial) switchOver(ctx context.Context) error {
	next := t.others(t.holder)[0]
	if _, err := run(ctx, t.holder, "vipd transfer "+next.Host.Name); err != nil {
		return err
	}
	return eventually(ctx, time.Minute, func() error { return t.runsOnly(ctx, next) })
}

// killAll kills the service, which systemd or another host must bring back.
func (t *trial) killAll(ctx context.Context) error {
	if _, err := run(ctx, t.holder, "systemctl kill --signal KILL "+t.unit+"; sleep 1"); err != nil {
		return err
	}
	if err := eventually(ctx, time.Minute, func() error { return t.isServed(ctx) }); err != nil {
		return err
	}
	_, err := run(ctx, t.holder, "vipd resume --all")
	return err
}

// breakAndRepair lets the service fail on all hosts. The holder must then adopt one that is started by hand.
func (t *trial) breakAndRepair(ctx context.Context) error {
	if err := t.everywhere(ctx, fmt.Sprintf("printf '\\n%%s\\n' '%s' >>%s", t.mistake, t.file)); err != nil {
		return err
	}
	if _, err := t.holder.Type(ctx, "systemctl restart "+t.unit); err != nil { // the line may fail
		return err
	}
	err := eventually(ctx, time.Minute, func() error {
		s, err := status(ctx, t.hosts[0])
		if lab.Pause(ctx, 400*time.Millisecond); err == nil && slices.ContainsFunc(s.Cluster.Members, func(m control.Member) bool { return m.Healthy }) {
			err = fmt.Errorf("not all hosts have failed: %q", s.Warnings)
		}
		if err == nil && !strings.Contains(strings.Join(s.Warnings, "\n"), t.blames) {
			err = fmt.Errorf("no warning has the unit's own error %q: %q", t.blames, s.Warnings)
		}
		return cmp.Or(err, t.allSay(ctx, 2), t.findHolder(ctx))
	})
	if err != nil {
		return err
	}
	if err := t.everywhere(ctx, "sed -i '$d' "+t.file); err != nil {
		return err
	}
	if _, err := run(ctx, t.holder, "systemctl reset-failed; systemctl start "+t.unit); err != nil {
		return err
	}
	err = eventually(ctx, 15*time.Second, func() error {
		s, err := status(ctx, t.holder)
		if err == nil && (s.Node.Backoff != nil || s.Critical() || len(s.Outages) == 0 || s.Outages[0].Open) {
			err = fmt.Errorf("after the repair: %q, with the outages %+v", s.Warnings, s.Outages)
		}
		return cmp.Or(err, t.isServed(ctx), t.runsOnly(ctx, t.holder))
	})
	if err == nil {
		_, err = run(ctx, t.holder, "vipd resume --all")
	}
	return err
}

func (t *trial) reinstall(ctx context.Context) error {
	holder := t.holder
	before, err := status(ctx, holder)
	if err != nil {
		return err
	}
	if _, err := run(ctx, holder, "DEBIAN_FRONTEND=noninteractive apt-get install --reinstall "+t.debs); err != nil {
		return err
	}
	if err := t.settle(ctx); err != nil {
		return err
	}
	after, err := status(ctx, holder)
	if err == nil && (!after.Lease.Held || after.Lease.Term != before.Lease.Term) {
		err = fmt.Errorf("the VIP has moved: %+v", after.History[0])
	}
	return err
}

func (t *trial) rebootHolder(ctx context.Context) error {
	if err := t.shutDown(ctx, t.holder, "reboot"); err != nil {
		return err
	}
	if err := eventually(ctx, time.Minute, func() error { return t.isServed(ctx) }); err != nil {
		return err
	}
	return t.powerOn(ctx, t.holder)
}

// maintain stops the service everywhere, and runs it by hand on one host.
func (t *trial) maintain(ctx context.Context) error {
	host := t.holder
	if _, err := run(ctx, t.others(host)[0], "vipd service stop"); err != nil {
		return err
	}
	if err := cmp.Or(t.runsOnly(ctx, nil), eventually(ctx, 10*time.Second, func() error { return t.allSay(ctx, 1) })); err != nil {
		return err
	}
	if _, err := run(ctx, host, "vipd service unmanage && systemctl start "+t.unit+" && sleep 2"); err != nil {
		return err
	}
	if err := t.runsOnly(ctx, host); err != nil {
		return err
	}
	_, err := run(ctx, host, "systemctl stop "+t.unit+" && vipd resume && vipd service start")
	return err
}
