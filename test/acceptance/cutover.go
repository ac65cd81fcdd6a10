package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/test/manual"
)

// proxySetUp installs a host for the example in docs/keepalived.md, which is its argument. The notify script notes its calls.
// The package would start keepalived at once with the file of an earlier step, while the firewall still drops VRRP.
const proxySetUp = `set -e
rm -f /etc/keepalived/keepalived.conf
DEBIAN_FRONTEND=noninteractive apt install --no-install-recommends haproxy keepalived psmisc ./vipd_*.deb
printf 'frontend web\n bind :80\n no log\n http-request return status 200 content-type text/plain string %%s\n' $(hostname) >>/etc/haproxy/haproxy.cfg
systemctl restart haproxy
firewall-cmd --add-port=80/tcp --add-port=7600/tcp
firewall-cmd --add-protocol=vrrp
printf '#!/bin/sh\necho $1 >>/root/calls\n' | install /dev/stdin /etc/keepalived/jobs.sh
cat >/etc/keepalived/keepalived.conf <<'END'
%s
END
journalctl --rotate --vacuum-time=1us
systemctl restart keepalived`

const migrationGuide = "docs/keepalived.md"

func (s *site) followMigration(ctx context.Context, heading string) error {
	guide, err := manual.Open(migrationGuide)
	if err != nil {
		return err
	}
	return s.follow(ctx, guide, heading, 1)
}

// importProxyPair starts the guide's example on both hosts, and puts the imported files in place.
func (s *site) importProxyPair(ctx context.Context) error {
	guide, err := manual.Open(migrationGuide)
	if err != nil {
		return err
	}
	example, err := guide.Block("Import the configuration", 2)
	if err != nil {
		return err
	}
	master := s.hosts[0]
	for _, host := range s.hosts {
		_, err := run(ctx, host, fmt.Sprintf(proxySetUp, example))
		if err := errors.Join(err, s.servedBy(ctx, master)); err != nil {
			return err
		}
		example = strings.NewReplacer("state MASTER", "state BACKUP", "priority 101", "priority 100").Replace(example)
	}
	return s.importPair(ctx)
}

// importPair imports the hosts' keepalived.conf, and puts the results in place.
func (s *site) importPair(ctx context.Context) error {
	master := s.hosts[0]
	for _, host := range s.hosts {
		if err := copyFile(ctx, host, "/etc/keepalived/keepalived.conf", master, host.Host.Name+".conf"); err != nil {
			return err
		}
	}
	_, err := run(ctx, master, "rm -rf new && vipd import vm1.conf vm2.conf --address 10.11.12.4,10.11.12.5 --to new")
	for _, host := range s.hosts {
		err = errors.Join(err, copyFile(ctx, master, "new/"+host.Host.Name+"/vipd.yaml", host, "/etc/vipd/vipd.yaml"))
	}
	return err
}

// undisturbed runs do, in which vm1 must keep serving, and no notify script may run.
func (s *site) undisturbed(ctx context.Context, do func() error) error {
	// keepalived's first call comes a moment after its start.
	if err := s.everywhere(ctx, "sleep 3; : >calls"); err != nil {
		return err
	}
	return errors.Join(s.measure(ctx, time.Second, do), s.serves(ctx, s.hosts[0].Host), s.everywhere(ctx, "! grep . calls"))
}

// refuseCutovers tries the wrong order, and a check that fails only under vipd.
func (s *site) refuseCutovers(ctx context.Context) error {
	master := s.hosts[0]
	backup := s.hosts[1]
	return s.undisturbed(ctx, func() error {
		return perform(ctx, []action{
			{master, "vipd cutover", "this host is the master"},
			{master, "vipd cutover 10.11.12.5", "does not answer on the backup"},
			{backup, "vipd cutover 10.11.12.4", "omit the IPs"},
			{backup, "vipd cutover", ""},
			{master, `sed -i 's|^checks:|&\n  - {name: odd, script: /bin/false}|' /etc/vipd/vipd.yaml`, ""},
			{master, "vipd cutover 10.11.12.5", "the check odd fails"},
			{master, "systemctl is-active keepalived && sed -i /odd/d /etc/vipd/vipd.yaml && journalctl --rotate --vacuum-time=1us", ""},
		})
	})
}

func (s *site) cutProxyOver(ctx context.Context) error {
	return s.undisturbed(ctx, func() error {
		if err := s.followMigration(ctx, "Cut over"); err != nil {
			return err
		}
		_, err := s.whole(ctx)
		return errors.Join(err, s.everywhere(ctx, "systemctl is-enabled vipd && ! systemctl is-enabled keepalived && ! pgrep keepalived && "+noErrors))
	})
}

func (s *site) rollProxyBack(ctx context.Context) error {
	backup := s.hosts[1]
	if err := refused(ctx, backup, "vipd cutover --rollback", "there first"); err != nil {
		return err
	}
	err := s.measure(ctx, 10*time.Second, func() error { return s.followMigration(ctx, "Rollback") })
	return errors.Join(err, s.servedBy(ctx, s.hosts[0]), perform(ctx, []action{
		{backup, "sleep 5; systemctl is-active keepalived && ! grep start calls", ""},
		{s.hosts[0], "systemctl is-enabled keepalived && ! systemctl is-enabled vipd", ""},
	}))
}

// repeatCutover also fails over under vipd, which must call the scripts from then on.
func (s *site) repeatCutover(ctx context.Context) error {
	err := s.everywhere(ctx, "journalctl --rotate --vacuum-time=1us")
	return errors.Join(err, s.cutProxyOver(ctx), perform(ctx, []action{
		{s.hosts[0], "systemctl stop haproxy", ""},
		{s.hosts[1], "timeout 30 sh -c 'until grep start calls; do sleep 0.1; done'", ""},
		{s.hosts[0], "grep stop calls && ! ip address | grep " + floating.String(), ""},
	}), s.servedBy(ctx, s.hosts[1]), s.everywhere(ctx, "apt purge vipd haproxy keepalived"+andOwnFiles))
}
