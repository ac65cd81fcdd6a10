package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/vipd/vipd/test/lab"
)

const initNginx = "vipd init --vip 10.11.12.20 --service nginx"

// hostState prints all that a setup may change.
const hostState = `
find /etc/vipd /etc/systemd/system /var/lib/vipd ! -name 'held*' -printf '%p %m %l\n' 2>/dev/null | sort
sha256sum /etc/vipd/*
systemctl is-active nginx
systemctl list-units --plain --no-legend 'vipd*' | grep -v slice
ip -brief address
true`

// refused runs a line that must fail with a message that matches want, and must leave the host as it was.
func refused(ctx context.Context, host *lab.System, line, want string) error {
	before, err := run(ctx, host, hostState)
	if err != nil {
		return err
	}
	r, err := host.Type(ctx, line)
	if err != nil {
		return err
	}
	if r.Code == 0 || !regexp.MustCompile(want).MatchString(r.Stderr) {
		return fmt.Errorf("%s# %s\nexit code %d\n%s%s\nshould fail with %q", host.Host, line, r.Code, r.Stdout, r.Stderr, want)
	}
	after, err := run(ctx, host, hostState)
	if err == nil && after != before {
		err = fmt.Errorf("%s# %s\nhas changed\n%s\nto\n%s", host.Host, line, before, after)
	}
	return err
}

// action is a line for a host. If refusal is not "", the line must be [refused] with it.
type action struct {
	host          *lab.System
	line, refusal string
}

func perform(ctx context.Context, actions []action) (err error) {
	for _, a := range actions {
		if a.refusal != "" {
			err = refused(ctx, a.host, a.line, a.refusal)
		} else {
			_, err = run(ctx, a.host, a.line)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// refusals installs nginx, which Debian enables and starts, and runs setups that must be refused.
func (s *site) refusals(ctx context.Context) error {
	if err := s.everywhere(ctx, "apt install nginx ./vipd_*.deb && hostname >/var/www/html/index.html && systemctl is-active nginx"); err != nil {
		return err
	}
	vm1, vm3 := s.hosts[0], s.hosts[2]
	if _, err := run(ctx, vm3, "systemctl mask masked && echo '# mine' >>/etc/vipd/vipd.yaml"); err != nil {
		return err
	}
	// The signal arrives while the daemon runs, and before it bootstraps.
	const interrupted = "set -m; " + initNginx + ` & until systemctl is-active vipd || ! kill -0 $!; do sleep 0.05; done; kill -INT $!; wait $!`
	return errors.Join(
		refused(ctx, vm1, initNginx+" --service missing", "has no unit missing.service"),
		refused(ctx, vm1, "vipd init --vip 10.11.12.5 --service nginx", "is in use"),
		refused(ctx, vm1, "vipd init --vip 10.11.12.4 --service nginx", "is an address of this host"),
		refused(ctx, vm1, "vipd init --vip 10.11.13.20 --service nginx", "--load-balancer"),
		refused(ctx, vm1, initNginx+" --interface eth9 --address 10.11.12.4", "eth9"),
		refused(ctx, vm1, "runuser -u nobody -- "+initNginx, "needs root"),
		refused(ctx, vm1, "unshare --mount sh -c 'mount -t tmpfs none /run/systemd && "+initNginx+"'", "needs systemd"),
		refused(ctx, vm1, "unshare --map-root-user "+initNginx, "unprivileged container"),
		refused(ctx, vm1, interrupted, "interrupted\nnothing was changed"),
		refused(ctx, vm3, initNginx, "has been edited"),
		refused(ctx, vm3, "vipd init --vip 10.11.12.20 --service masked --config /etc/vipd/web.yaml", "is masked"),
	)
}

var (
	joinLine     = regexp.MustCompile(`vipd join .*`)
	firewallLine = regexp.MustCompile("run `((firewall-cmd|ufw) .*)` on each host")
)

// bootstrap runs vipd init behind a closed firewall, and returns the two commands that it prints.
func bootstrap(ctx context.Context, host *lab.System, line string) (join, open string, err error) {
	printed, err := run(ctx, host, line+" 2>&1")
	join, advice := joinLine.FindString(printed), firewallLine.FindStringSubmatch(printed)
	if err != nil || join == "" || advice == nil {
		return "", "", errors.Join(err, fmt.Errorf("%s prints no join or firewall command:\n%s", line, printed))
	}
	return join, advice[1], nil
}

// oneCommand forms a cluster for nginx after [site.refusals], and opens the firewall only as vipd advises.
func (s *site) oneCommand(ctx context.Context) error {
	vm1, vm2, vm3 := s.hosts[0], s.hosts[1], s.hosts[2]
	join, open, err := bootstrap(ctx, vm1, initNginx)
	if err != nil {
		return err
	}
	const revoke = `vipd token revoke $(vipd token create 2>line) >/dev/null && grep -o 'vipd join .*' line`
	revoked, err := run(ctx, vm1, revoke)
	if err != nil {
		return err
	}
	open += " && firewall-cmd --add-port=80/tcp"
	err = perform(ctx, []action{
		{vm2, join, "cannot reach 10.11.12.4:7600"},
		{vm1, open, ""},
		{vm2, join, "firewalld is active"},
		{vm2, open, ""},
		{vm3, open, ""},
		{vm2, join[:len(join)-1], "token"},
		{vm2, strings.TrimSpace(revoked), "was revoked"},
		{vm2, join, ""},
		{vm2, join + " | grep 'already a member'", ""},
		{vm3, join, "has been edited"},
		{vm3, "mv /etc/vipd/vipd.yaml edited.yaml && systemctl unmask masked && " + join, ""},
		{vm1, "old=$(systemctl show -P MainPID nginx vipd) && " + initNginx +
			` -o json | grep '"already": true' && [ "$old" = "$(systemctl show -P MainPID nginx vipd)" ]`, ""},
		{vm1, "vipd init --vip 10.11.12.21", "already in cluster"},
	})
	if err != nil {
		rules, failed := run(ctx, vm1, "firewall-cmd --list-all; tail /var/log/firewalld; nft list ruleset")
		return errors.Join(fmt.Errorf("%w\nthe firewall of vm1, which is opened with %q:\n%s", err, open, rules), failed)
	}
	if _, err := s.whole(ctx); err != nil {
		return err
	}
	return errors.Join(s.everywhere(ctx, "systemctl is-enabled vipd && ! systemctl is-enabled nginx"), s.doctor(ctx))
}

// database sets up a second instance on two hosts: PostgreSQL, as if behind a load balancer, with ufw on the
// first. The second host then loses its disk, and must not bootstrap, although no ARP reply betrays the cluster.
func (s *site) database(ctx context.Context) (err error) {
	const (
		initDB   = "vipd init --config /etc/vipd/db.yaml --vip 10.11.12.30 --load-balancer"
		complete = initDB + " --service postgresql --address :7601"
		remove   = "systemctl disable --now vipd@db && systemctl stop vipd-close@db && vipd release --config /etc/vipd/db.yaml && " +
			"rm -r /etc/vipd/db.yaml /var/lib/vipd/db"
	)
	first, second := s.hosts[2], s.hosts[1]
	err = perform(ctx, []action{
		{second, "apt install postgresql && firewall-cmd --add-port=7601/tcp", ""},
		{first, "apt install postgresql ufw && systemctl stop firewalld && ufw allow 7600/tcp && ufw allow 80/tcp && ufw --force enable", ""},
		{first, initDB, "--address :7601"},
	})
	if err != nil {
		return err
	}
	join, open, err := bootstrap(ctx, first, complete)
	if err != nil {
		return err
	}
	return perform(ctx, []action{
		{first, open, ""},
		{first, "timeout 30 sh -c 'until pg_isready; do sleep 0.1; done' && ip address show lo | grep 10.11.12.30", ""},
		{second, join + " && ! pg_isready && ! systemctl is-enabled postgresql", ""},
		{second, remove, ""},
		{second, complete, "has lost its data"},
		{first, remove + " && ufw disable && apt purge ufw && systemctl start firewalld", ""},
	})
}
