package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/vipd/vipd/internal/test/lab"
)

const initNginx = "vipd init --vip 10.11.12.20 --service nginx"

// hostState prints all that a setup may change.
const hostState = `
find /etc/vipd /etc/systemd/system /var/lib/vipd -printf '%p %m %l\n' 2>/dev/null | sort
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
		refused(ctx, vm1, "runuser -u nobody -- "+initNginx, "needs root"),
		refused(ctx, vm1, "unshare --mount sh -c 'mount -t tmpfs none /run/systemd && "+initNginx+"'", "needs systemd"),
		refused(ctx, vm1, interrupted, "interrupted\nnothing was changed"),
		refused(ctx, vm3, initNginx, "has been edited"),
		refused(ctx, vm3, "vipd init --vip 10.11.12.20 --service masked --config /etc/vipd/web.yaml", "is masked"),
	)
}

var (
	joinLine     = regexp.MustCompile(`vipd join .*`)
	firewallLine = regexp.MustCompile("`(firewall-cmd .*)`")
)

// oneCommand forms a cluster for nginx after [site.refusals], and opens the firewall only as vipd advises.
func (s *site) oneCommand(ctx context.Context) error {
	vm1, vm2, vm3 := s.hosts[0], s.hosts[1], s.hosts[2]
	printed, err := run(ctx, vm1, initNginx+" 2>&1")
	join, advice := joinLine.FindString(printed), firewallLine.FindStringSubmatch(printed)
	if err != nil || join == "" || advice == nil {
		return errors.Join(err, fmt.Errorf("%s prints no join or firewall command:\n%s", initNginx, printed))
	}
	const revoke = `vipd token revoke $(vipd token create 2>line) >/dev/null && grep -o 'vipd join .*' line`
	revoked, err := run(ctx, vm1, revoke)
	if err != nil {
		return err
	}
	open := advice[1] + " && firewall-cmd --add-port=80/tcp"
	for _, step := range []struct {
		host          *lab.System
		line, refusal string
	}{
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
		{vm1, "old=$(systemctl show -P MainPID nginx vipd) && " + initNginx + ` -o json | grep '"already": true' && [ "$old" = "$(systemctl show -P MainPID nginx vipd)" ]`, ""},
		{vm1, "vipd init --vip 10.11.12.21", "already in cluster"},
	} {
		if step.refusal != "" {
			err = refused(ctx, step.host, step.line, step.refusal)
		} else {
			_, err = run(ctx, step.host, step.line)
		}
		if err != nil {
			return err
		}
	}
	if _, err := s.whole(ctx); err != nil {
		return err
	}
	return errors.Join(s.everywhere(ctx, "systemctl is-enabled vipd && ! systemctl is-enabled nginx"), s.doctor(ctx))
}
